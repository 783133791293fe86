package resp

import (
	"context"
	"errors"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/internal/respclient"
)

// MIGRATE copies keys to another server and deletes each once the target has it. Other clients keep running, so a key
// is deleted only if it is unchanged since it was copied; otherwise it is copied again.

const (
	// defaultMigrateTimeout is the timeout for each request to the target if the client passes 0.
	defaultMigrateTimeout = time.Second
	// maxMigrateAttempts bounds how often a key that keeps changing is copied.
	maxMigrateAttempts = 20
)

var migrateSpec = catalog.Commands.Lookup([]byte("migrate"))

type migration struct {
	server     *Server
	address    string
	layout     ring.Layout // of the local databases
	sourceDB   int
	targetDB   string
	timeout    time.Duration
	keepSource bool // the COPY option
	replace    bool
	login      []string // the AUTH command; nil if none
	keys       []string
}

// MIGRATE host port <key | ""> destination-db timeout [COPY] [REPLACE] [AUTH password |
// AUTH2 username password] [KEYS key [key ...]]
func migrate(c *conn, args [][]byte, r *command.Reply) {
	m := &migration{server: c.server, layout: c.server.options.Backend.Layout(), sourceDB: c.currentDatabase()}
	if errMsg := m.parse(args); errMsg != "" {
		r.Error(errMsg)
		return
	}
	if !c.replyAsync(r, m.run) {
		r.Error("ERR MIGRATE is not allowed inside MULTI: send the command separately")
	}
}

// parse copies the arguments that it needs, and returns an error reply if they are invalid.
func (m *migration) parse(args [][]byte) (errMsg string) {
	timeout, ok := command.ParseInt(args[5])
	database, okToo := command.ParseInt(args[4])
	if !ok || !okToo {
		return command.ErrNotInteger
	}
	m.address, m.targetDB = net.JoinHostPort(string(args[1]), string(args[2])), strconv.FormatInt(database, 10)
	if m.timeout = time.Duration(timeout) * time.Millisecond; timeout <= 0 || timeout > int64(time.Hour/time.Millisecond) {
		m.timeout = defaultMigrateTimeout
	}
	m.keys = []string{string(args[3])}
	for i := 6; i < len(args); i++ {
		left := len(args) - i - 1
		switch arg := args[i]; {
		case is(arg, "COPY"):
			m.keepSource = true
		case is(arg, "REPLACE"):
			m.replace = true
		case is(arg, "AUTH") && left >= 1:
			m.login = []string{"AUTH", string(args[i+1])}
			i++
		case is(arg, "AUTH2") && left >= 2:
			m.login = []string{"AUTH", string(args[i+1]), string(args[i+2])}
			i += 2
		case is(arg, "KEYS") && len(args[3]) > 0:
			return "ERR When using MIGRATE KEYS option, the key argument must be set to the empty string"
		case is(arg, "KEYS") && left >= 1:
			m.keys = nil
			for _, key := range args[i+1:] {
				m.keys = append(m.keys, string(key))
			}
			return ""
		default:
			return command.ErrSyntax
		}
	}
	return ""
}

// executeLocal executes a command in this cluster.
func (m *migration) executeLocal(spec *command.Spec, args [][]byte) []byte {
	call := command.NewCall(spec, args, 2)
	m.server.options.Backend.Submit([]*command.Call{call})
	return call.Wait()
}

// storedKey returns the name under which key is stored in this cluster.
func (m *migration) storedKey(key string) []byte {
	return m.layout.AppendStoredKey(nil, m.sourceDB, []byte(key))
}

// errKeyNotFound means that the key does not exist in the source database.
var errKeyNotFound = errors.New("no such key")

func (m *migration) run(r *command.Reply) {
	var existing []string
	for _, key := range m.keys {
		if _, err := m.versionOf(key); err == nil {
			existing = append(existing, key)
		} else if !errors.Is(err, errKeyNotFound) {
			r.Error(err.Error())
			return
		}
	}
	if len(existing) == 0 {
		r.Simple("NOKEY")
		return
	}
	target, err := m.connect()
	if err != nil {
		r.Error(err.Error())
		return
	}
	defer target.Close()
	var first error
	for _, key := range existing {
		if err := m.move(target, key); err != nil && first == nil {
			first = err
		}
		if errors.As(first, new(ioError)) {
			break
		}
	}
	if first != nil {
		r.Error(first.Error())
		return
	}
	r.OK()
}

// ioError is a network error that aborts the migration. Its text matches Redis.
type ioError string

func (e ioError) Error() string { return "IOERR error or timeout " + string(e) }

func (m *migration) connect() (*respclient.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), m.timeout)
	defer cancel()
	target, err := respclient.Dial(ctx, m.address)
	if err != nil {
		return nil, ioError("connecting to the client")
	}
	var setup [][]string
	if m.login != nil {
		setup = append(setup, m.login)
	}
	if m.targetDB != "0" {
		setup = append(setup, []string{"SELECT", m.targetDB})
	}
	for _, words := range setup {
		if err := m.executeRemote(target, words...); err != nil {
			_ = target.Close() // the first error is more useful
			return nil, err
		}
	}
	return target, nil
}

// executeRemote executes a command on the target server.
func (m *migration) executeRemote(target *respclient.Conn, words ...string) error {
	ctx, cancel := context.WithTimeout(context.Background(), m.timeout)
	defer cancel()
	_, err := target.Do(ctx, words...)
	if refusal, answered := errors.AsType[respclient.ServerError](err); answered {
		return errors.New("ERR Target instance replied with error: " + string(refusal))
	}
	if err != nil {
		return ioError("reading from target instance")
	}
	return nil
}

// versionOf returns the version of a key, or errKeyNotFound.
func (m *migration) versionOf(key string) (uint64, error) {
	reply := m.executeLocal(operations.ReadArgs(m.storedKey(key)))
	results, err := operations.DecodeResults(reply)
	if err != nil {
		return 0, err
	}
	if !results[0].Found {
		return 0, errKeyNotFound
	}
	return results[0].Version, nil
}

// move copies a key, retrying if it changes meanwhile, and deletes it unless COPY was given.
func (m *migration) move(target *respclient.Conn, key string) error {
	for try := range maxMigrateAttempts {
		version, err := m.versionOf(key)
		if err == nil {
			err = m.copy(target, key, m.replace || try > 0)
		}
		switch {
		case errors.Is(err, errKeyNotFound) && try > 0:
			// The key was deleted after it was copied, so delete it from the target too.
			return m.executeRemote(target, "DEL", key)
		case errors.Is(err, errKeyNotFound):
			return nil
		case err != nil || m.keepSource:
			return err
		}
		reply := m.executeLocal(operations.WriteArgs([]operations.Op{
			{Kind: operations.OpDelete, Key: m.storedKey(key), IfVersion: version, HasVersion: true},
		}, false, nil))
		results, err := operations.DecodeResults(reply)
		if err != nil {
			return err
		}
		if results[0].Status == operations.OpDone {
			return nil
		}
	}
	return errors.New("ERR the key kept changing during the migration: it was copied to the target, but not deleted here")
}

var dumpSpec, pttlSpec = catalog.Commands.Lookup([]byte("dump")), catalog.Commands.Lookup([]byte("pttl"))

func (m *migration) copy(target *respclient.Conn, key string, replaces bool) error {
	ttl, err := operations.DecodeInt(m.executeLocal(pttlSpec, [][]byte{[]byte("PTTL"), m.storedKey(key)}))
	if err != nil {
		return err
	}
	payload, err := textOf(m.executeLocal(dumpSpec, [][]byte{[]byte("DUMP"), m.storedKey(key)}))
	if err != nil {
		return err
	}
	words := []string{"RESTORE", key, strconv.FormatInt(max(0, ttl), 10), payload}
	if replaces {
		words = append(words, "REPLACE")
	}
	return m.executeRemote(target, words...)
}

// textOf returns the string of a reply, or errKeyNotFound for null.
func textOf(reply []byte) (string, error) {
	end := slices.Index(reply, '\n')
	switch {
	case end < 2:
		return "", errors.New("ERR empty reply")
	case reply[0] == '-':
		return "", errors.New(string(reply[1 : end-1]))
	case string(reply[:end-1]) == "$-1":
		return "", errKeyNotFound
	}
	return string(reply[end+1 : len(reply)-2]), nil
}
