package redisimport

import (
	"bufio"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"io"
	"math/big"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// servePingWithTLS serves PING on loopback with a self-signed certificate for a name or an IP address, and returns the port.
func servePingWithTLS(t *testing.T, subject string) (port string, _ *x509.Certificate) {
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: time.Now().Add(time.Hour), DNSNames: []string{subject}}
	ip := net.ParseIP(subject)
	if ip != nil {
		template.DNSNames, template.IPAddresses = nil, []net.IP{ip}
	}
	public, private, err := ed25519.GenerateKey(nil)
	require.NoError(t, err)
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	require.NoError(t, err)
	certificate, err := x509.ParseCertificate(der)
	require.NoError(t, err)
	config := &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: private}}}
	listener, err := tls.Listen("tcp", "127.0.0.1:0", config)
	require.NoError(t, err)
	t.Cleanup(func() { _ = listener.Close() })
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			for lines := bufio.NewScanner(conn); lines.Scan(); {
				if lines.Text() == "PING" {
					_, _ = io.WriteString(conn, "+PONG\r\n")
				}
			}
			_ = conn.Close()
		}
	}()
	_, port, err = net.SplitHostPort(listener.Addr().String())
	require.NoError(t, err)
	return port, certificate
}

func TestCertificateOfAnAnnouncedNodeHasItsAddressOrTheGivenName(t *testing.T) {
	for _, test := range []struct {
		subject               string
		isTrusted, isAccepted bool
	}{
		{"redis.test", true, true},
		{"127.0.0.1", true, true},
		{"127.0.0.1", false, false},
		{"127.0.0.2", true, false},
		{"other.test", true, false},
	} {
		port, certificate := servePingWithTLS(t, test.subject)
		first, err := ParseOrigin("rediss://redis.test", TLSFiles{})
		require.NoError(t, err)
		first.tlsConfig.RootCAs = x509.NewCertPool()
		if test.isTrusted {
			first.tlsConfig.RootCAs.AddCert(certificate)
		}
		conn, err := first.at("127.0.0.1", port).Dial(t.Context())
		if !test.isAccepted {
			require.ErrorAs(t, err, new(*tls.CertificateVerificationError), test)
			continue
		}
		require.NoError(t, err, test)
		require.NoError(t, conn.Close())
	}
}
