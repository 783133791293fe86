package pki

import (
	"crypto/rand"
	"crypto/x509"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestCAThatExpiresBeforeItsCertificate(t *testing.T) {
	const day = 24 * time.Hour
	now, name := time.Now().Truncate(time.Second), Name{Cluster: "demo", Namespace: "shop"}
	a, err := NewAuthority("test", now.Add(-1000*day))
	require.NoError(t, err)
	cert, key, err := a.Issue(RoleNode, name, 90*day, now.Add(-55*day))
	require.NoError(t, err)
	// caUntil returns the CA's certificate with another expiry time, as a renewal with the same key would create it.
	caUntil := func(end time.Time) []byte {
		template := *a.certificate
		template.NotAfter = end
		der, err := x509.CreateCertificate(rand.Reader, &template, &template, a.key.Public(), a.key)
		require.NoError(t, err)
		return encodeCertificate(der)
	}
	read := func(cas ...[]byte) *Identity {
		i, err := ReadIdentity(cert, key, slices.Concat(cas...))
		require.NoError(t, err)
		return i
	}

	expired := read(caUntil(now.Add(-day)))
	require.WithinDuration(t, now.Add(-day), expired.Expires(), 0)
	err = expired.Check(name, RoleNode, now)
	require.ErrorAs(t, err, new(*ValidityError))
	require.ErrorContains(t, err, "the certificate's CA expired")

	soon := read(caUntil(now.Add(20 * day)))
	require.NoError(t, soon.Check(name, RoleNode, now))
	require.WithinDuration(t, now.Add(-10*day), soon.RenewBy(), 0, "a long-lived CA is overdue 30 days before it expires")

	renewed := read(caUntil(now.Add(-day)), caUntil(now.Add(1000*day)))
	require.NoError(t, renewed.Check(name, RoleNode, now))
	require.WithinDuration(t, now.Add(35*day), renewed.Expires(), 0)
	require.WithinDuration(t, now.Add(26*day), renewed.RenewBy(), time.Hour, "a tenth of 90 days")
}
