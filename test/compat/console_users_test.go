package compat

import (
	"fmt"
	"testing"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"
)

// rulesOf returns what ACL GETUSER says of a user, whose order is fixed in RESP2.
func rulesOf(t *testing.T, c *redis.Client, name string) string {
	t.Helper()
	described, err := c.Do(t.Context(), "ACL", "GETUSER", name).Result()
	require.NoError(t, err)
	return fmt.Sprint(described)
}

func TestConsoleSavesUsersExactly(t *testing.T) {
	t.Parallel()
	p := openConsole(t)
	ctx, c := t.Context(), p.cluster.Client
	const name, prefix = `<b>é/%41?#`, `a*[1]\é:`
	p.goTo("#/users")
	p.await(waitTimeout, `document.querySelector("form:not([hidden])")`)
	p.paste("#name", name)
	p.paste("#prefix", prefix)
	p.choose("#right", "read")
	p.clickButton("form", "Add", 2)
	p.shows("dialog", name)
	added := redis.NewClient(&redis.Options{
		Addr: p.cluster.address, Username: name, Password: evaluate[string](p.browser, `document.querySelector(".secret").textContent`),
	})
	defer added.Close()
	require.ErrorIs(t, added.Get(ctx, prefix+"k").Err(), redis.Nil)
	require.ErrorContains(t, added.Get(ctx, "ab1é:k").Err(), "NOPERM")
	p.press("dialog", "Done")

	t.Log("the rules that were not touched stay")
	for _, user := range []string{"joe", "twin"} {
		require.NoError(t, c.Do(ctx, "ACL", "SETUSER", user, "on", ">secret", "skip-sanitize-payload", "~<b>\ufeff👩*", `%R~a\*"`, "&news",
			"db=0,3", "+@read", "-keys", "+select|3", "(%W~on resetchannels +set)", "(&off +publish)").Err())
	}
	editRules := func(user string) {
		p.goTo("#/users")
		p.click(`[aria-label="Edit rules: ` + user + `"]`)
	}
	editRules("joe")
	p.append("dialog textarea", "\r  +del ")
	p.press("dialog", "Save")
	p.shows("main", "Saved.")
	require.NoError(t, c.Do(ctx, "ACL", "SETUSER", "twin", "+del").Err())
	require.Equal(t, rulesOf(t, c, "twin"), rulesOf(t, c, "joe"))

	t.Log("another administrator's change is not undone unnoticed")
	editRules("joe")
	for _, user := range []string{"joe", "twin"} {
		require.NoError(t, c.Do(ctx, "ACL", "SETUSER", user, "-del").Err())
	}
	p.press("dialog", "Save")
	p.shows("dialog .problem", "someone has changed the rules")
	p.press("dialog", "Cancel")

	t.Log("a double click changes nothing")
	for _, label := range []string{"New password", "Disable", "Delete"} {
		p.clickButton(`tr:has([aria-label="Edit rules: joe"])`, label, 2)
		evaluate[any](p.browser, `document.querySelector("dialog")?.close()`) // the second click may have hit Cancel
	}
	p.clickButton("tbody", "Set a password", 2)
	evaluate[any](p.browser, `document.querySelector("dialog")?.close()`)
	p.click(`[aria-label="Delete: twin"]`)
	want := rulesOf(t, c, "twin")
	p.answer("Delete")
	p.await(waitTimeout, `!document.querySelector("tbody").textContent.includes("twin")`)
	require.Equal(t, want, rulesOf(t, c, "joe"))
	require.Contains(t, rulesOf(t, c, "default"), "nopass")
}

func TestConsoleLetsItsReadOnlyUsersSearch(t *testing.T) {
	t.Parallel()
	p := openConsole(t)
	ctx, c := t.Context(), p.cluster.Client
	require.NoError(t, c.Do(ctx, "FT.CREATE", "bikes", "SCHEMA", "colour", "TAG").Err())
	require.NoError(t, c.HSet(ctx, "bike:1", "colour", "red").Err())
	p.goTo("#/users")
	p.await(waitTimeout, `document.querySelector("form:not([hidden])")`)
	p.choose("#right", "read")
	p.enter("#name", "reader\r")
	p.shows("dialog", "reader")
	password := evaluate[string](p.browser, `document.querySelector(".secret").textContent`)
	p.press("dialog", "Done")
	p.open("?reload#/search", 1200, "light")
	p.press("#who", "Log in")
	p.logIn("reader", password)
	p.shows("#loaded", "1 matching key.")

	p.click(".hits button")
	p.press(".elements", "Edit")
	p.append("#value", "dish")
	p.saveFails("Permission denied")
	require.Equal(t, "reddish", p.valueOf("#value"))
}

func TestConsoleKeepsAnAdministrator(t *testing.T) {
	t.Parallel()
	p := openConsole(t)
	ctx, c := t.Context(), p.cluster.Client
	require.NoError(t, c.Do(ctx, "ACL", "SETUSER", "eve", "on", ">secret", "~*", "+@all").Err())
	require.NoError(t, c.Do(ctx, "ACL", "SETUSER", "default", "off").Err())
	eve := redis.NewClient(&redis.Options{Addr: p.cluster.address, Username: "eve", Password: "secret", Protocol: 2})
	defer eve.Close()
	before := rulesOf(t, eve, "eve")
	p.goTo("#/users")
	p.logIn("eve", "secret")
	for _, label := range []string{"Disable", "Delete"} {
		p.goTo("#/users")
		p.click(`[aria-label="` + label + `: eve"]`)
		p.answer(label)
		p.shows("main .problem", "Add another administrator first")
	}
	p.click(`[aria-label="Edit rules: eve"]`)
	p.append("dialog textarea", " -@admin")
	p.press("dialog", "Save")
	p.answer("Save")
	p.shows("dialog .problem", "Add another administrator first")
	require.Equal(t, before, rulesOf(t, eve, "eve"))

	require.NoError(t, eve.Do(ctx, "ACL", "SETUSER", "ann", "on", ">secret", "+@all").Err())
	p.press("dialog", "Save")
	p.answer("Save")
	p.await(waitTimeout, `!document.querySelector("dialog")`)
	p.shows("main", "Saved.")
	require.ErrorContains(t, eve.Do(ctx, "ACL", "LIST").Err(), "NOPERM")
}
