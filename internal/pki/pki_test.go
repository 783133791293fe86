package pki_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/pki"
)

var demo = pki.Name{Cluster: "demo", Namespace: "shop"}

func newAuthority(t *testing.T) *pki.Authority {
	a, err := pki.NewAuthority("test", time.Now())
	require.NoError(t, err)
	return a
}

// newIdentity issues a certificate that is valid for a day from start. The identity trusts the given CAs.
func newIdentity(t *testing.T, a *pki.Authority, role pki.Role, n pki.Name, start time.Time, trusted ...*pki.Authority) *pki.Identity {
	cert, key, err := a.Issue(role, n, 24*time.Hour, start)
	require.NoError(t, err)
	var bundle []byte
	for _, x := range trusted {
		ca, _, err := x.PEM()
		require.NoError(t, err)
		bundle = append(bundle, ca...)
	}
	i, err := pki.ReadIdentity(cert, key, bundle)
	require.NoError(t, err)
	return i
}

// handshake connects a client to a server. It returns the client's role as the server sees it ("" for none), or an
// error if either side rejected the other.
func handshake(t *testing.T, client, server *pki.Identity) (role pki.Role, err error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer listener.Close()
	near, err := net.Dial("tcp", listener.Addr().String())
	require.NoError(t, err)
	far, err := listener.Accept()
	require.NoError(t, err)
	served := make(chan error, 1)
	go func() {
		defer far.Close()
		conn := tls.Server(far, pki.ServerConfig(server))
		err := conn.Handshake()
		if err == nil {
			state := conn.ConnectionState()
			role, _ = pki.RoleOf(&state, demo)
			_, err = conn.Write([]byte{1})
		}
		served <- err
	}()
	conn := tls.Client(near, pki.ClientConfig(client, demo))
	_, err = conn.Read(make([]byte, 1)) // in TLS 1.3, the server verifies the client after the client's handshake ends
	near.Close()
	return role, errors.Join(err, <-served)
}

func TestHandshakeVerifiesCANameAndValidity(t *testing.T) {
	ours, foreign, next := newAuthority(t), newAuthority(t), newAuthority(t)
	now, lastWeek := time.Now(), time.Now().Add(-7*24*time.Hour)
	bank := pki.Name{Cluster: "demo", Namespace: "bank"}
	node := newIdentity(t, ours, pki.RoleNode, demo, now, ours, next)
	for name, c := range map[string]struct {
		client, server *pki.Identity
		role           pki.Role
		err            string
	}{
		"a node":                     {node, node, pki.RoleNode, ""},
		"an operator":                {newIdentity(t, ours, pki.RoleOperator, demo, now, ours), node, pki.RoleOperator, ""},
		"a viewer":                   {newIdentity(t, ours, pki.RoleViewer, demo, now, ours), node, pki.RoleViewer, ""},
		"a node of another cluster":  {newIdentity(t, ours, pki.RoleNode, bank, now, ours), node, "", ""},
		"a node with a new CA":       {newIdentity(t, next, pki.RoleNode, demo, now, ours, next), node, pki.RoleNode, ""},
		"client from an unknown CA":  {newIdentity(t, foreign, pki.RoleNode, demo, now, ours), node, "", "unknown authority"},
		"expired client certificate": {newIdentity(t, ours, pki.RoleNode, demo, lastWeek, ours), node, "", "expired"},
		"server of another cluster":  {node, newIdentity(t, ours, pki.RoleNode, bank, now, ours), "", "not node.demo.shop.ringkv.internal"},
		"the server is an operator":  {node, newIdentity(t, ours, pki.RoleOperator, demo, now, ours), "", "not node.demo.shop.ringkv.internal"},
		"server from an unknown CA":  {node, newIdentity(t, foreign, pki.RoleNode, demo, now, ours), "", "unknown authority"},
		"expired server certificate": {node, newIdentity(t, ours, pki.RoleNode, demo, lastWeek, ours), "", "expired"},
	} {
		role, err := handshake(t, c.client, c.server)
		if c.err == "" {
			require.NoError(t, err, name)
		} else {
			require.ErrorContains(t, err, c.err, name)
		}
		require.Equal(t, c.role, role, name)
	}
	role, ok := pki.RoleOf(nil, demo)
	require.False(t, ok, "without TLS there is no %s", role)
}

// Certificates from an external CA may have a wildcard or several names.
func TestNamesAreLiteral(t *testing.T) {
	ours := newAuthority(t)
	node := newIdentity(t, ours, pki.RoleNode, demo, time.Now(), ours)
	for _, names := range [][]string{{"*.demo.shop.ringkv.internal"}, {demo.DNS(pki.RoleNode), demo.DNS(pki.RoleOperator)}} {
		wrong := newIdentityWithNames(t, ours, names)
		require.ErrorContains(t, wrong.Check(demo, pki.RoleNode, time.Now()), "it has: "+strings.Join(names, ", "))
		_, err := handshake(t, node, wrong)
		require.ErrorContains(t, err, "not node.demo.shop.ringkv.internal")
		role, err := handshake(t, wrong, node)
		require.NoError(t, err)
		require.Empty(t, role)
	}
}

// newIdentityWithNames issues a certificate with arbitrary DNS names, as external tools can.
func newIdentityWithNames(t *testing.T, a *pki.Authority, names []string) *pki.Identity {
	caPEM, caKey, err := a.PEM()
	require.NoError(t, err)
	signer, err := tls.X509KeyPair(caPEM, caKey)
	require.NoError(t, err)
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	der, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{
		DNSNames: names, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
	}, signer.Leaf, key.Public(), signer.PrivateKey)
	require.NoError(t, err)
	keyDER, err := x509.MarshalECPrivateKey(key)
	require.NoError(t, err)
	i, err := pki.ReadIdentity(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}),
		pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: keyDER}), caPEM)
	require.NoError(t, err)
	return i
}

func TestIdentityCheckErrors(t *testing.T) {
	ours, foreign := newAuthority(t), newAuthority(t)
	now := time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC)
	i := newIdentity(t, ours, pki.RoleNode, demo, now, ours)
	require.NoError(t, i.Check(demo, pki.RoleNode, now))
	require.ErrorContains(t, i.Check(demo, pki.RoleViewer, now),
		"must have the DNS name viewer.demo.shop.ringkv.internal and no name of another role; it has: node.demo.shop.ringkv.internal")
	require.ErrorContains(t, newIdentity(t, ours, pki.RoleNode, demo, now, foreign).Check(demo, pki.RoleNode, now),
		"not signed by a trusted CA")
	err := i.Check(demo, pki.RoleNode, now.Add(48*time.Hour))
	require.ErrorAs(t, err, new(*pki.ValidityError))
	require.ErrorContains(t, err, "expired at 2030-01-03T03:04:05Z, and the current time is 2030-01-04T03:04:05Z")
	require.ErrorContains(t, i.Check(demo, pki.RoleNode, now.Add(-48*time.Hour)),
		"not valid until 2030-01-02T02:04:05Z, and the current time is 2029-12-31")

	_, _, err = ours.Issue(pki.RoleNode, demo, time.Hour, now.AddDate(20, 0, 0))
	require.ErrorContains(t, err, "the CA expired")
	cert, key, err := ours.Issue(pki.RoleNode, demo, time.Hour, now)
	require.NoError(t, err)
	_, err = pki.ReadAuthority(cert, key)
	require.ErrorContains(t, err, "is not a CA")
}

func TestWatchedReloadsFiles(t *testing.T) {
	ours := newAuthority(t)
	dir := t.TempDir()
	files := pki.Files{Cert: filepath.Join(dir, "node.crt"), Key: filepath.Join(dir, "node.key"), CA: filepath.Join(dir, "ca.crt")}
	write := func(n pki.Name, lifetime time.Duration) {
		cert, key, err := ours.Issue(pki.RoleNode, n, lifetime, time.Now())
		require.NoError(t, err)
		ca, _, err := ours.PEM()
		require.NoError(t, err)
		for name, content := range map[string][]byte{files.Cert: cert, files.Key: key, files.CA: ca} {
			require.NoError(t, os.WriteFile(name, content, 0o600))
		}
	}
	logger := slog.New(slog.DiscardHandler)
	write(pki.Name{Cluster: "other", Namespace: "shop"}, time.Hour)
	_, err := files.Open(demo, pki.RoleNode, logger)
	require.ErrorContains(t, err, "node.crt")
	require.ErrorContains(t, err, "must have the DNS name node.demo.shop")

	write(demo, -time.Minute) // a node may start with an expired certificate that is renewed later
	source, err := files.Open(demo, pki.RoleNode, logger)
	require.NoError(t, err)
	_, err = handshake(t, source.Identity(), source.Identity())
	require.ErrorContains(t, err, "expired")
	write(demo, time.Hour)
	role, err := handshake(t, source.Identity(), source.Identity())
	require.NoError(t, err)
	require.Equal(t, pki.RoleNode, role)
	ends := source.Identity().Expires()
	write(pki.Name{Cluster: "other", Namespace: "shop"}, 2*time.Hour)
	require.Equal(t, ends, source.Identity().Expires(), "a certificate for another cluster is not loaded")
}

func TestParseName(t *testing.T) {
	n, err := pki.ParseName("demo.shop")
	require.NoError(t, err)
	require.Equal(t, demo, n)
	for _, bad := range []string{"", "demo", "demo.", ".shop", "demo.shop.x", "Demo.shop", "*.shop", "-a.b", strings.Repeat("a", 64) + ".b"} {
		_, err := pki.ParseName(bad)
		require.ErrorContains(t, err, "use CLUSTER.NAMESPACE", bad)
	}
}
