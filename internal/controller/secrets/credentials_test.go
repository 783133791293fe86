package secrets

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestPasswordRules(t *testing.T) {
	long := strings.Repeat("p", minPasswordLength)
	for name, c := range map[string]struct {
		data      map[string]string
		rules     int
		lineBreak bool
		problem   string
	}{
		"one":                     {map[string]string{"password": long}, 1, false, ""},
		"during a rotation":       {map[string]string{"password": long, "previousPassword": long + "old"}, 2, false, ""},
		"trailing newline":        {map[string]string{"password": long + "\n"}, 1, true, ""},
		"empty previous password": {map[string]string{"password": long, "previousPassword": "\n"}, 1, true, ""},
		"none":                    {map[string]string{"pasword": long}, 0, false, "Secret demo-access has a missing or empty password"},
		"too short": {map[string]string{"password": "geheim"}, 0, false,
			"password in Secret demo-access has 6 characters: it must have at least 16"},
		"previous too short": {map[string]string{"password": long, "previousPassword": "x"}, 0, false,
			"previousPassword in Secret demo-access has 1 characters"},
		"imported hashes": {map[string]string{"password": long, "passwordHashes": strings.Repeat("a", 64) + "\n#" + strings.Repeat("B", 64)},
			3, false, ""},
		"a password among the hashes": {map[string]string{"password": long, "passwordHashes": "geheim"}, 0, false, "only SHA-256 hashes"},
		"letters count, not bytes":    {map[string]string{"password": "äöüäöü"}, 0, false, "has 6 characters"},
	} {
		t.Run(name, func(t *testing.T) {
			secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "demo-access"}, Data: map[string][]byte{}}
			for k, v := range c.data {
				secret.Data[k] = []byte(v)
			}
			rules, trailingNewline, err := PasswordRules(secret)
			if c.problem != "" {
				require.ErrorContains(t, err, c.problem)
				require.NotContains(t, err.Error(), "geheim")
				return
			}
			require.NoError(t, err)
			require.Len(t, rules, c.rules)
			require.Equal(t, c.lineBreak, trailingNewline)
			for _, r := range rules {
				require.Len(t, r, 65)
				require.True(t, strings.HasPrefix(r, "#"))
			}
		})
	}
}
