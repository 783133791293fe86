package load

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"time"

	"github.com/ringkv/ringkv/internal/respclient"
)

// outcome is the result of a finished attempt.
type outcome int

const (
	succeeded outcome = iota
	refused           // definitely not executed
	unknown           // may have been executed, or may be later
)

// attempt is one command of a pipeline and its reply.
type attempt struct {
	key   string
	value []byte // to write; nil for a read

	outcome outcome
	err     error  // why it did not succeed
	reply   []byte // the value read; reused for the next reply
	missing bool   // a read that found no value
}

// client holds one connection at a time to one of several addresses. It is not safe for concurrent use, and it leaves
// retries to its caller.
//
// It is not a general Redis client. It exists because the checker must know for certain whether a command may have
// reached the server.
type client struct {
	addresses  *addressBook
	startIndex int    // index of the first address to try
	failovers  int    // number of addresses abandoned since
	generation uint64 // version of the address list that conn came from
	timeout    time.Duration
	login      respclient.Login

	conn    net.Conn
	address string // of conn, or of the last attempt to connect
	reader  *bufio.Reader
	out     []byte
}

// dialTimeout limits a connection attempt, so that an address that drops packets does not delay failover for long.
const dialTimeout = time.Second

// errProtocol marks a reply that is not valid RESP2 or does not fit the command.
var errProtocol = errors.New("unexpected reply")

// exchange sends the attempts as one pipeline and fills in their outcomes. It reports whether it had a connection; if
// not, nothing was sent.
func (c *client) exchange(attempts []*attempt) bool {
	if err := c.connect(); err != nil {
		for _, a := range attempts {
			a.outcome, a.err = refused, err
		}
		return false
	}
	c.out = c.out[:0]
	for _, a := range attempts {
		c.out = appendCommand(c.out, a)
	}
	deadline := time.Now().Add(c.timeout)
	err := c.conn.SetDeadline(deadline)
	if err == nil {
		_, err = c.conn.Write(c.out)
	}
	for i, a := range attempts {
		if err == nil {
			err = c.readAnswer(a)
		}
		if err != nil {
			// This and all later commands may have arrived before the connection broke. Even a failed write may have
			// sent some of them.
			err = fmt.Errorf("%s: %w", c.address, err)
			for _, rest := range attempts[i:] {
				rest.outcome, rest.err = unknown, err
			}
			c.close()
			break
		}
	}
	return true
}

func (c *client) connect() error {
	addresses, generation := c.addresses.get()
	if c.conn != nil && generation == c.generation {
		return nil
	}
	c.close()
	if generation != c.generation {
		c.generation, c.failovers = generation, 0
	}
	c.address = addresses[(c.startIndex+c.failovers)%len(addresses)]
	conn, err := net.DialTimeout("tcp", c.address, min(dialTimeout, c.timeout))
	if err != nil {
		c.failovers++
		return err // err already names the address
	}
	c.conn = conn
	if c.reader == nil {
		c.reader = bufio.NewReaderSize(conn, 16<<10)
	} else {
		c.reader.Reset(conn)
	}
	if err := c.logIn(); err != nil {
		c.close()
		return fmt.Errorf("%s: log in as %s: %w", c.address, c.login, err)
	}
	return nil
}

// logIn authenticates a new connection if credentials are configured.
func (c *client) logIn() error {
	if !c.login.IsSet() {
		return nil
	}
	if err := c.conn.SetDeadline(time.Now().Add(c.timeout)); err != nil {
		return err
	}
	if _, err := c.conn.Write(respclient.AppendCommand(nil, c.login.Command()...)); err != nil {
		return err
	}
	var reply respclient.Reply
	if err := reply.Read(c.reader); err != nil {
		return err
	}
	return reply.Err()
}

// close drops the connection; the next one goes to the next address.
func (c *client) close() {
	if c.conn == nil {
		return
	}
	c.conn.Close()
	c.conn = nil
	c.failovers++
}

func appendCommand(dst []byte, a *attempt) []byte {
	if a.value == nil {
		dst = append(dst, "*2\r\n$3\r\nGET\r\n"...)
		return respclient.AppendBulk(dst, a.key)
	}
	dst = append(dst, "*3\r\n$3\r\nSET\r\n"...)
	dst = respclient.AppendBulk(dst, a.key)
	return respclient.AppendBulk(dst, a.value)
}

// readAnswer reads one reply into a. After an error the connection is unusable.
func (c *client) readAnswer(a *attempt) error {
	line, err := c.reader.ReadSlice('\n')
	if err != nil {
		return err
	}
	line, ok := bytes.CutSuffix(line, []byte("\r\n"))
	if !ok || len(line) == 0 {
		return fmt.Errorf("%w: %q", errProtocol, line)
	}
	a.missing = false
	switch {
	case line[0] == '-':
		a.err = fmt.Errorf("%s: %s", c.address, line[1:])
		a.outcome = outcomeOfError(line[1:])
		return nil
	case line[0] == '+' && a.value != nil && string(line) == "+OK":
	case line[0] == '$' && a.value == nil:
		if err := c.readBulk(a, line[1:]); err != nil {
			return err
		}
	default:
		return fmt.Errorf("%w: %q", errProtocol, line)
	}
	a.outcome, a.err = succeeded, nil
	return nil
}

func (c *client) readBulk(a *attempt, length []byte) error {
	n, err := strconv.Atoi(string(length))
	if err != nil || n < -1 || n > 2*maxValueBytes {
		return fmt.Errorf("%w: length %q", errProtocol, length)
	}
	if n == -1 {
		a.missing = true
		a.reply = a.reply[:0]
		return nil
	}
	if cap(a.reply) < n+2 {
		a.reply = make([]byte, n+2)
	}
	a.reply = a.reply[:n+2]
	if _, err := io.ReadFull(c.reader, a.reply); err != nil {
		return err
	}
	if !bytes.HasSuffix(a.reply, []byte("\r\n")) {
		return fmt.Errorf("%w: missing terminator after %d bytes", errProtocol, n)
	}
	a.reply = a.reply[:n]
	return nil
}

// refusals are the error prefixes that guarantee that a command was not executed. Clients retry most of them blindly,
// so sending one for an executed command is a server bug, which the checker detects.
var refusals = []string{
	"CLUSTERDOWN", "TRYAGAIN", "LOADING", "MASTERDOWN", "READONLY", "NOREPLICAS",
	"OOM", "DISKFULL", "MISCONF", "BUSY", "MOVED", "NOAUTH", "NOPERM",
	"ERR max number of clients",
}

func outcomeOfError(message []byte) outcome {
	for _, prefix := range refusals {
		if bytes.HasPrefix(message, []byte(prefix)) {
			return refused
		}
	}
	return unknown
}
