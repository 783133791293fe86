package docs

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

var (
	// commandPattern matches a command line that runs a ringkv binary, and captures its arguments.
	commandPattern = regexp.MustCompile(`^(?:\$ )?(?:bin/)?(kvnode|kvctl|kubectl kv)((?: .*)?)$`)
	flag           = regexp.MustCompile(`(?:^| )(--[a-z][a-z-]*)`)
	// trailerPattern matches an explanation, comment or shell operator after a command.
	trailerPattern = regexp.MustCompile(`\s{2,}\S.*$|\s#.*$|\s[|&;>].*$`)
)

// TestCommandsAndFlagsInPagesExist checks every documented ringkv command line against the binary's help.
func TestCommandsAndFlagsInPagesExist(t *testing.T) {
	help := map[string]string{}
	checked := 0
	for _, p := range pages(t) {
		if strings.HasSuffix(p.name, "operate/flags.md") {
			continue // generated from the help text
		}
		for _, b := range p.blocks() {
			for _, line := range joinContinuations(b.lines) {
				m := commandPattern.FindStringSubmatch(strings.TrimSpace(line))
				if m == nil {
					continue
				}
				program, rest := strings.Fields(strings.Replace(m[1], "kubectl kv", "kvctl", 1))[0], trailerPattern.ReplaceAllString(m[2], "")
				name := program + " " + subcommand(program, rest)
				if _, asked := help[name]; !asked {
					out, err := exec.Command(filepath.Join(binDir, program), append(strings.Fields(subcommand(program, rest)), "--help")...).
						CombinedOutput()
					assert.NoError(t, err, "%s shows %q: %s", p.name, line, out)
					help[name] = string(out)
				}
				for _, f := range flag.FindAllStringSubmatch(rest, -1) {
					assert.Regexp(t, regexp.QuoteMeta(f[1])+`\b`, help[name], "%s shows %q", p.name, line)
					checked++
				}
			}
		}
	}
	assert.Greater(t, checked, 20, "too few flags found in the pages")
}

// commandGroups are the commands that have subcommands.
var commandGroups = map[string]bool{"backup": true, "user": true, "pki": true, "standby": true, "wal": true}

// subcommand returns the first kvctl argument that is neither a flag nor a flag's value. For a command group it
// includes the next argument.
func subcommand(program, rest string) string {
	if program == "kvnode" {
		return ""
	}
	words := strings.Fields(rest)
	for i := 0; i < len(words); i++ {
		if !strings.HasPrefix(words[i], "-") {
			if commandGroups[words[i]] && i+1 < len(words) {
				return words[i] + " " + words[i+1]
			}
			return words[i]
		}
		if !strings.Contains(words[i], "=") {
			i++ // flags before the command always take a value
		}
	}
	return ""
}

// joinContinuations joins lines that end with a backslash.
func joinContinuations(lines []string) []string {
	return strings.Split(strings.ReplaceAll(strings.Join(lines, "\n"), "\\\n", " "), "\n")
}
