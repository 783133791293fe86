package redisdiff

import (
	"bufio"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
)

// Reply is a RESP2 or RESP3 reply or push message.
type Reply struct {
	// Head is the encoding of a scalar, or the first line of an aggregate.
	Head string
	// Elements is set for an aggregate. A map has two for each pair.
	Elements []Reply
}

// Read reads one reply, and fails unless it is well-formed.
func Read(in *bufio.Reader) (Reply, error) {
	line, err := in.ReadString('\n')
	r := Reply{Head: line}
	if err != nil {
		if line != "" {
			err = incomplete(r, err)
		}
		return r, err
	}
	text, terminated := strings.CutSuffix(line[1:], "\r\n")
	n, err := strconv.Atoi(text)
	switch kind := line[:1]; {
	case !terminated:
	case strings.Contains("+-_,#(", kind), err == nil && kind == ":", n == -1 && strings.Contains("$*", kind):
		return r, nil
	case err != nil || n < 0:
	case strings.Contains("$=", kind):
		return readString(in, r, n)
	case strings.Contains("*~>", kind):
		return readElements(in, r, n)
	case kind == "%":
		return readElements(in, r, 2*n)
	}
	return r, fmt.Errorf("malformed reply %.100q", line)
}

func readString(in *bufio.Reader, r Reply, length int) (Reply, error) {
	body := make([]byte, length+len("\r\n"))
	if _, err := io.ReadFull(in, body); err != nil {
		return r, incomplete(r, err)
	}
	if r.Head += string(body); !strings.HasSuffix(r.Head, "\r\n") {
		return r, fmt.Errorf("malformed string %.100q", r.Head)
	}
	return r, nil
}

func readElements(in *bufio.Reader, r Reply, count int) (Reply, error) {
	for range count {
		element, err := Read(in)
		if err != nil {
			return r, incomplete(r, err)
		}
		r.Elements = append(r.Elements, element)
	}
	return r, nil
}

// incomplete does not wrap its cause, so that io.EOF always means a close between two replies.
func incomplete(r Reply, cause error) error {
	return fmt.Errorf("incomplete reply %.200q: %s", r, cause.Error())
}

// String returns the encoding.
func (r Reply) String() string {
	parts := []string{r.Head}
	for _, e := range r.Elements {
		parts = append(parts, e.String())
	}
	return strings.Join(parts, "")
}

// Text returns the value of a scalar.
func (r Reply) Text() string {
	line, body, _ := strings.Cut(r.Head, "\r\n")
	if body == "" {
		return line[1:]
	}
	return strings.TrimSuffix(body, "\r\n")
}

// Texts returns the values of the elements.
func (r Reply) Texts() (texts []string) {
	for _, e := range r.Elements {
		texts = append(texts, e.Text())
	}
	return texts
}

// IsError reports whether r is an error reply.
func (r Reply) IsError() bool { return strings.HasPrefix(r.Head, "-") }

// Sorted returns the encoding with the elements of arrays and the pairs of maps sorted.
func (r Reply) Sorted() string {
	var parts []string
	for i, e := range r.Elements {
		if r.Head[0] == '%' && i%2 == 1 {
			parts[i/2] += e.Sorted()
		} else {
			parts = append(parts, e.Sorted())
		}
	}
	slices.Sort(parts)
	return r.Head + strings.Join(parts, "")
}
