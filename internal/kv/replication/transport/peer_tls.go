package transport

import "errors"

var errPlaintext = errors.New("the connection is replaced by one with TLS")

// upgradeToTLS closes a plaintext outbound connection if the same remote process has connected with TLS, so that it is
// redialed with TLS. p.mu must be held.
func (p *peer) upgradeToTLS() {
	if p.t.config.TLS != nil && p.linked() && p.in.path.Load().secure && !p.out.path.Load().secure {
		p.out.cancel(errPlaintext)
	}
}

// closePlaintext closes the connections that do not use TLS.
func (p *peer) closePlaintext() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.out != nil && !p.out.path.Load().secure {
		p.out.cancel(errPlaintext)
	}
	if p.in != nil && !p.in.path.Load().secure {
		p.in.close()
	}
}

// plaintextConns counts the connections that do not use TLS.
func (p *peer) plaintextConns() (n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.out != nil && !p.out.path.Load().secure {
		n++
	}
	if p.in != nil && !p.in.path.Load().secure {
		n++
	}
	return n
}
