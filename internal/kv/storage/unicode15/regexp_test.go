package unicode15_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/storage/unicode15"
	"github.com/ringkv/ringkv/test/long"
	"github.com/ringkv/ringkv/test/seeds"
)

// Unicode 17 gives the opposite result in each case.
func TestLaterVersionsOfUnicodeChangeNoMatch(t *testing.T) {
	for _, test := range []struct {
		pattern, text string
		matches       bool
	}{
		{`\pL`, "\U0002EBF0", false},
		{`\P{Han}`, "\U0002EBF0", true},
		{`[^\p{Assigned}]`, "\U0001FAE9", true},
		{`\p{Ll}`, "\u0295", true},
		{`[a\p{Mn}]`, "\U0001171E", true},
		{`(?i)\x{264}`, "\uA7CB", false},
		{"(?i)\\Q\u0390\\E", "\u1FD3", false},
		{`(?s)(?i:[^\x{100}-\x{1FF}])`, "\uA7DC", true},
		{`(?i)\p{Lu}`, "\u019B", false},
	} {
		re, err := unicode15.Compile(test.pattern)
		require.NoError(t, err)
		require.Equal(t, test.matches, re.MatchString(test.text), test.pattern)
	}
	require.False(t, unicode15.EqualFold("\u0264", "\uA7CB"))
	require.True(t, unicode15.EqualFold("Élan k", "éLAN \u212A"))
}

// Go 1.27 accepts these names. A write that failed because of one must fail again when it is replayed.
func TestNamesThatGoLearnedLaterStayUnknown(t *testing.T) {
	for _, pattern := range []string{`\p{Garay}`, `[\P{Old_Italic}]`} {
		_, err := unicode15.Compile(pattern)
		require.ErrorContains(t, err, "invalid character class range", pattern)
	}
}

// alphabet holds characters that no version of Unicode has changed since 15.0.
var alphabet = []rune("abkKsSAB01 \n-]{},:^\\éÉßẞσςΣǅ世ſ\u212A\u0345")

var tokens = strings.Fields(`a b k S 1 0 , é ς ǆ 世 - - [ [ [^ ] ] ] { } : ^ $ . | * + ? {2} {1,} {0,2} {01} ( ( ) ) (?: (?P<n> (?<m>
	(?i) (?i) (?i: (?-i) (?-i: (?is) (?i-s: (?i-i) (?U) (?m) (?) \Q \Q \E \b \B \A \z \\ \] \- \n \x4b \x{3C3} \123 \0 \d \D \s \w \W
	[:upper:] [:^lower:] \pL \PL \p{Lu} \P{Lu} \p{^Ll} \P{^Lt} \p{greek} \p{Han} \p{Any} \P{Any} \p{ASCII} \p{Cased_Letter} \p{Zs}`)

func TestRandomPatternsMatchLikeThoseOfGo(t *testing.T) {
	random := seeds.Rand(t)
	for range long.Pick(3_000, 100_000) {
		pattern := []string{"", `\p{Lm}?`, "(?i)", "(?i)ö?"}[random.IntN(4)]
		for range 1 + random.IntN(7) {
			pattern += tokens[random.IntN(len(tokens))]
		}
		want, wantErr := regexp.Compile(pattern)
		got, err := unicode15.Compile(pattern)
		require.Equal(t, wantErr, err, pattern)
		if err != nil {
			continue
		}
		text := make([]rune, 40)
		for i := range text {
			text[i] = alphabet[random.IntN(len(alphabet))]
		}
		require.Equal(t, want.FindAllStringIndex(string(text), -1), got.FindAllStringIndex(string(text), -1), "%s in %q", pattern, text)
	}
}

func FuzzCompileAcceptsWhatGoAccepts(f *testing.F) {
	f.Add(`(?i)[^]a-\x{7a}\PL-]{2,}\Q.\E(?-i:\W)`, "some text")
	f.Fuzz(func(t *testing.T, pattern, text string) {
		got, err := unicode15.Compile(pattern)
		want, wantErr := regexp.Compile(pattern)
		if wantErr != nil || !strings.Contains(strings.ToLower(pattern), `\p{`) {
			require.Equal(t, wantErr, err)
		}
		if err == nil && !strings.ContainsFunc(text, func(r rune) bool { return r > 0xFF }) {
			require.Equal(t, want.FindStringIndex(text), got.FindStringIndex(text))
		}
	})
}
