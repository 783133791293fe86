package redisimport

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/respclient"
)

// fencedSender sends commands as transactions that the cluster executes only while a claim holds. See ClaimsKey.
type fencedSender struct {
	claim *claim
	link  *nodeLink
}

func (s *fencedSender) close() { s.link.close() }

func (s *fencedSender) send(ctx context.Context, b *batch, answer func(*batch, *request, *respclient.Reply)) error {
	for size := len(b.requests); ; {
		first := slices.IndexFunc(b.requests, func(r request) bool { return !r.done })
		if first < 0 {
			return nil
		}
		switch err := s.sendPart(ctx, b, b.requests[first:min(first+size, len(b.requests))], answer); {
		case err == nil:
		case isRetryable(err) || !isServerError(err):
			return err
		case size > 1: // the transaction may exceed a limit of the cluster
			size /= 2
		default:
			return fmt.Errorf("the cluster no longer accepts writes: %w", err)
		}
	}
}

// sendPart executes some requests of a batch as one transaction.
func (s *fencedSender) sendPart(ctx context.Context, b *batch, part []request, answer func(*batch, *request, *respclient.Reply)) error {
	var p pipeline
	positions := make([]int, len(part))
	for i, r := range part {
		key, encoded := b.keys[r.key[0]:r.key[1]], b.commands[r.from:r.to]
		p.use(ring.Database(key))
		positions[i] = p.count
		if !ring.HasDatabasePrefix(key) {
			p.encoded, p.count = append(p.encoded, encoded...), p.count+1
			continue
		}
		args, err := decodeCommand(encoded)
		if err != nil {
			return finalError{err}
		}
		p.add(withClientKeys(args))
	}
	replies, err := s.execute(ctx, &p)
	for i := range part {
		if r := &part[i]; err == nil {
			r.done = true
			answer(b, r, &replies[positions[i]])
		} else {
			r.attempted = true
		}
	}
	return err
}

func (s *fencedSender) do(ctx context.Context, key []byte, commands [][][]byte) (*respclient.Reply, error) {
	switch commandName(commands[0]) {
	case "FUNCTION":
		return s.function(ctx, commands[0])
	case "MULTI":
		replies, err := s.run(ctx, key, commands[1:len(commands)-1])
		return &respclient.Reply{Kind: respclient.Array, Elements: replies}, err
	}
	var last *respclient.Reply
	for len(commands) > 0 {
		n := transactionLength(commands)
		replies, err := s.run(ctx, key, commands[:n])
		if err != nil {
			return nil, err
		}
		for i := range replies {
			if last = &replies[i]; last.Err() != nil {
				return last, last.Err()
			}
		}
		commands = commands[n:]
	}
	return last, nil
}

// transactionLength returns how many of the commands to send together: at least one, and about a batch.
func transactionLength(commands [][][]byte) int {
	arguments, size := 0, 0
	for i, args := range commands {
		for _, arg := range args {
			arguments, size = arguments+1, size+len(arg)
		}
		if i > 0 && (arguments > pipelined.commands || size > pipelined.bytes) {
			return i
		}
	}
	return len(commands)
}

// run executes commands in the database of key, and returns their replies.
func (s *fencedSender) run(ctx context.Context, key []byte, commands [][][]byte) ([]respclient.Reply, error) {
	var p pipeline
	p.use(ring.Database(key))
	first := p.count
	for _, args := range commands {
		p.add(withClientKeys(args))
	}
	replies, err := s.execute(ctx, &p)
	if err != nil {
		return nil, err
	}
	return replies[first : first+len(commands)], nil
}

func (s *fencedSender) execute(ctx context.Context, p *pipeline) ([]respclient.Reply, error) {
	p.use(0)
	return transact(ctx, s.link, func(all claimRecords) (*pipeline, error) { return p, s.claim.verify(all) })
}

// function executes a FUNCTION command. A transaction cannot contain one, so the claim is checked before and after it instead.
func (s *fencedSender) function(ctx context.Context, args [][]byte) (*respclient.Reply, error) {
	var p pipeline
	p.add(makeArgs("HGETALL", ClaimsKey))
	replies, err := s.link.exchange(ctx, p.encoded, p.count)
	if err == nil {
		err = s.claim.verify(parseClaimRecords(&replies[0]))
	}
	if err != nil {
		return nil, err
	}
	if replies, err = s.link.exchange(ctx, append(respclient.AppendCommand(nil, args...), p.encoded...), 2); err != nil {
		return nil, err
	}
	if lost := s.claim.verify(parseClaimRecords(&replies[1])); lost != nil && !command.Is(args[1], "DUMP") {
		return nil, finalError{fmt.Errorf("%s while this run changed a function library: check the libraries with FUNCTION LIST", lost.Error())}
	}
	return &replies[0], nil
}

// withClientKeys returns a command with its stored key names replaced by the names that clients use.
func withClientKeys(args [][]byte) [][]byte {
	if !slices.ContainsFunc(args, ring.HasDatabasePrefix) {
		return args
	}
	args = slices.Clone(args)
	if spec := catalog.Commands.Resolve(args, new(command.Reply)); spec != nil {
		for _, k := range spec.KeyArgs(args) {
			_, args[k.Index] = ring.ParseStoredKey(args[k.Index])
		}
	}
	return args
}

// decodeCommand returns the arguments of an encoded command.
func decodeCommand(encoded []byte) ([][]byte, error) {
	return (&commandReader{in: bufio.NewReaderSize(bytes.NewReader(encoded), 64)}).next()
}
