package resp

import "time"

// writeChunkBytes is the most that one write to the socket covers.
const writeChunkBytes = 1 << 20

// flushThen sends the buffered replies and push messages. It returns other if everything was written.
func (c *conn) flushThen(other need) need {
	if n := c.drainPushes(); n != needNothing {
		return n
	}
	if n := c.flush(); n != needNothing {
		return n
	}
	return other
}

// flush sends the output buffer.
func (c *conn) flush() need {
	if c.unsent = c.out; len(c.unsent) == 0 {
		return needNothing
	}
	return c.send()
}

// send writes the unsent bytes, or buffers them while the connection reads ahead. Once none are left, it resets the output
// buffer.
func (c *conn) send() need {
	if c.writing.Load() == 0 {
		c.writing.Store(int64(len(c.unsent) + len(c.unsentTail)))
	}
	for len(c.unsent) > 0 {
		piece := c.unsent[:min(len(c.unsent), writeChunkBytes)]
		n, err := c.write(piece)
		if c.unsent = c.unsent[n:]; len(c.unsent) == 0 {
			c.unsent, c.unsentTail = c.unsentTail, nil
		}
		switch {
		case err != nil:
			return needClose
		case n < len(piece):
			return needWritable
		}
	}
	c.unsent, c.out = nil, c.out[:0]
	c.writing.Store(0)
	return needNothing
}

// write writes b after the replies that were buffered while reading ahead, and returns how much it wrote or buffered.
func (c *conn) write(b []byte) (n int, err error) {
	if !c.hasRepliesAhead() {
		if n, err = c.writeSocket(b); n == len(b) || err != nil {
			return n, err
		}
	}
	buffered := c.ahead.bufferReplies(b[n:])
	if buffered > 0 {
		c.restartWriteTimeout()
	}
	return n + buffered, nil
}

// hasRepliesAhead reports whether the driver must call proceed when the socket is writable, whatever the connection's need.
func (c *conn) hasRepliesAhead() bool { return c.ahead.replies.size > 0 }

// sendRepliesAhead writes as many as possible of the replies that were buffered while reading ahead.
func (c *conn) sendRepliesAhead() error {
	for q := &c.ahead.replies; q.size > 0; {
		front := q.front()
		n, err := c.writeSocket(front)
		if q.consume(n); n < len(front) {
			return err
		}
	}
	return nil
}

// writeSocket writes to the socket, and records since when it has been full.
func (c *conn) writeSocket(b []byte) (int, error) {
	n, err := c.socket.Write(b)
	c.shard.bytesOut.Add(uint64(n))
	switch a := &c.ahead; {
	case n == len(b):
		a.socketFullSince = time.Time{}
		c.writingSince.Store(0)
	case n > 0 || c.writingSince.Load() == 0:
		a.socketFullSince = time.Now()
		c.writingSince.Store(a.socketFullSince.UnixNano())
	}
	return n, err
}

// restartWriteTimeout records that a connection whose socket is full has made progress in another way.
func (c *conn) restartWriteTimeout() {
	if c.writingSince.Load() != 0 {
		c.writingSince.Store(time.Now().UnixNano())
	}
}
