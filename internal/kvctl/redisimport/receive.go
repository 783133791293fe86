package redisimport

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/ringkv/ringkv/internal/respclient"
)

// eofMarkLen is the length of the marker that terminates a snapshot of unknown length.
const eofMarkLen = 40

// Receive copies the snapshot that a server sends after SYNC or PSYNC. The server sends empty lines until it is ready,
// and then one of these headers:
//
//	$length       followed by that many bytes
//	$EOF:mark     followed by the snapshot and the mark; then the server waits
func Receive(in *bufio.Reader, to io.Writer) error {
	line := ""
	for line == "" {
		text, err := in.ReadString('\n')
		if err != nil {
			return fmt.Errorf("wait for the snapshot: %w", err)
		}
		line = strings.TrimSpace(text)
	}
	if mark, ok := strings.CutPrefix(line, "$EOF:"); ok && len(mark) == eofMarkLen {
		return receiveMarked(in, to, []byte(mark))
	}
	length, err := strconv.ParseInt(strings.TrimPrefix(line, "$"), 10, 64)
	switch {
	case line[0] == respclient.Failure:
		return respclient.ServerError(line[1:])
	case line[0] != respclient.Bulk || err != nil || length < 0:
		return fmt.Errorf("%w: got %.100q instead of a snapshot", respclient.ErrProtocol, line)
	}
	_, err = io.CopyN(to, in, length)
	return err
}

func receiveMarked(in *bufio.Reader, to io.Writer, mark []byte) error {
	buf := make([]byte, 256<<10)
	kept := 0 // bytes at the start of buf that may be a prefix of the mark
	for {
		n, err := in.Read(buf[kept:])
		have := buf[:kept+n]
		if rest, ended := bytes.CutSuffix(have, mark); ended {
			_, err := to.Write(rest)
			return err
		}
		if err != nil {
			return fmt.Errorf("the snapshot transfer was interrupted: %w", err)
		}
		kept = min(eofMarkLen, len(have))
		if _, err := to.Write(have[:len(have)-kept]); err != nil {
			return err
		}
		copy(buf, have[len(have)-kept:])
	}
}
