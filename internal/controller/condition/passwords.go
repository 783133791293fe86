package condition

import "github.com/ringkv/ringkv/internal/health"

// PasswordsDiffer returns the value of that condition for the named users, before or after their cluster has taken over from another.
func PasswordsDiffer(users string, isStandby bool) Value {
	if isStandby {
		return True(health.NotThePrimarysPasswords, "these users have other passwords on the primary than in their Secrets here: %s. The "+
			"primary's stay valid after a promotion; those in the Secrets work only from then on", users)
	}
	return True(health.InheritedPasswordsValid, "these users still accept the passwords that they had before the promotion or restore, "+
		"besides those in their Secrets: %s. When no application uses them, run kubectl kv user rotate NAME --finish", users)
}
