package transport

// upgradeToTLS closes a plaintext outbound connection if the same remote process has connected with TLS, so that it is
// redialed with TLS. p.mu must be held.
func (p *peer) upgradeToTLS() {
	if p.t.config.TLS != nil && p.linked() && p.in.secure && !p.out.secure {
		p.out.conn.Close()
	}
}

// closePlaintext closes the connections that do not use TLS.
func (p *peer) closePlaintext() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.out != nil && !p.out.secure {
		p.out.conn.Close()
	}
	if p.in != nil && !p.in.secure {
		p.in.conn.Close()
	}
}

// plaintextConns counts the connections that do not use TLS.
func (p *peer) plaintextConns() (n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.out != nil && !p.out.secure {
		n++
	}
	if p.in != nil && !p.in.secure {
		n++
	}
	return n
}
