package replica

import "io"

// pacedWriter calls pause after each write.
type pacedWriter struct {
	w     io.Writer
	pause func()
}

// Write implements io.Writer.
func (p pacedWriter) Write(b []byte) (int, error) {
	n, err := p.w.Write(b)
	p.pause()
	return n, err
}

// pacedReader calls pause after each read.
type pacedReader struct {
	r     io.Reader
	pause func()
}

// Read implements io.Reader.
func (p pacedReader) Read(b []byte) (int, error) {
	n, err := p.r.Read(b)
	p.pause()
	return n, err
}
