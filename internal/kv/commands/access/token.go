package access

import (
	"crypto/rand"
	"strings"
)

// NewToken returns a new password that includes the user name, for clients that can send only one credential string. It
// has 130 random bits.
func NewToken(name string) string { return name + "." + rand.Text() }

// LoginToken returns the user named in a token from NewToken, if the token is one of that user's passwords.
func (u *Users) LoginToken(token string) (*User, bool) {
	name := token[:max(strings.LastIndexByte(token, '.'), 0)]
	return u.Login(name, token)
}
