package command_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

func TestRedacted(t *testing.T) {
	for line, want := range map[string]string{
		"AUTH p":                             "AUTH *",
		"auth u p":                           "auth * *",
		"AUTH u p q":                         "AUTH * * *",
		"AUTH":                               "AUTH",
		"HELLO 3 AUTH u p SETNAME n":         "HELLO 3 AUTH * * SETNAME n",
		"HELLO 3 SETNAME AUTH AUTH u p":      "HELLO 3 SETNAME AUTH AUTH * *",
		"HELLO 3 AUTH u p q":                 "HELLO 3 AUTH * * *",
		"HELLO auth u":                       "HELLO auth *",
		"HELLO 3 x":                          "HELLO 3 x",
		"ACL SETUSER u on >p ~*":             "ACL SETUSER * * * *",
		"ACL DELUSER u":                      "ACL DELUSER *",
		"ACL GETUSER u":                      "ACL GETUSER *",
		"ACL CAT read":                       "ACL CAT read",
		"CONFIG SET timeout 1 requirepass p": "CONFIG SET timeout 1 requirepass *",
		"CONFIG SET MasterAuth p timeout 1":  "CONFIG SET MasterAuth * timeout 1",
		"CONFIG SET requirepass p q":         "CONFIG SET requirepass * *",
		"CONFIG SET tls-key-file-pass p":     "CONFIG SET tls-key-file-pass *",
		"CONFIG GET requirepass":             "CONFIG GET requirepass",
		"MIGRATE h 1 k 0 9 COPY AUTH p":      "MIGRATE h 1 k 0 9 COPY AUTH *",
		"MIGRATE h 1 k 0 9 AUTH2 u p KEYS a": "MIGRATE h 1 k 0 9 AUTH2 * * KEYS a",
		"MIGRATE h 1 AUTH 0 9 KEYS a":        "MIGRATE h 1 AUTH 0 9 KEYS a",
		"SET AUTH p":                         "SET AUTH p",
		"ringkv.users.set 0 1 2 document":    "ringkv.users.set 0 1 2 *",
	} {
		args := bytes.Fields([]byte(line))
		require.Equal(t, strings.ReplaceAll(want, "*", "(redacted)"),
			strings.ReplaceAll(string(bytes.Join(command.Redacted(args), []byte(" "))), "~(redacted)", "~*"), line)
		require.Equal(t, line, string(bytes.Join(args, []byte(" "))), "the original arguments must not be modified")
	}
}

func TestUnknownCommandErrorRedactsPassword(t *testing.T) {
	var r command.Reply
	require.Nil(t, command.NewTable().Resolve(bytes.Fields([]byte("MIGRATE h 1 k 0 9 AUTH secret")), &r))
	require.Contains(t, string(r.Buf), "'AUTH' '(redacted)'")
}
