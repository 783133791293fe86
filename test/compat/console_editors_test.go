package compat

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"
)

// awkwardValues are values that browsers, JavaScript or URLs are apt to change.
var awkwardValues = []string{
	"one\ntwo\n", "one\r\ntwo\r\n", "\nmixed\r\nends\r", "  padded\t ", "", "\ufeffe\u0301 \u00a0👩\u200d💻 می\u200cروم\u2028", "\xff\x00\r\x80",
	`{"a":1,"b":[1.50, 2]}`, "9007199254740993", `</textarea><img src=x>&amp;`, `C:\temp\x41 %41+?#/../`,
}

func TestConsoleSavesStringsExactly(t *testing.T) {
	t.Parallel()
	p := openConsole(t)
	ctx, c := t.Context(), p.cluster
	p.goTo("#/data")
	for _, value := range awkwardValues {
		key := value + "k" + value
		p.create(key, "string")
		p.fill("#value", value)
		p.enter("#ttl", "7d")
		p.save()
		require.Equal(t, value, c.Get(ctx, key).Val())
		expires := c.PExpireTime(ctx, key).Val()
		require.Greater(t, c.TTL(ctx, key).Val(), 6*24*time.Hour, "%q", key)

		if evaluate[string](p.browser, `document.querySelector("[aria-pressed=true]").textContent`) == "Hex" {
			p.append("#value", "21")
		} else {
			p.append("#value", "!")
		}
		require.NotContains(t, evaluate[string](p.browser, `document.querySelector(".detail").textContent`), "Saved.")
		p.save()
		require.Equal(t, value+"!", c.Get(ctx, key).Val(), "what was not touched stays")
		require.Equal(t, expires, c.PExpireTime(ctx, key).Val())
	}

	t.Log("no view changes a value")
	require.NoError(t, c.Set(ctx, "views", `{"a":1,"b":[1,2]}`, 0).Err())
	p.openKey("views")
	p.press(".detail", "JSON")
	require.Contains(t, p.valueOf("#value"), "\n  \"a\": 1,")
	p.append("#value", "x")
	p.press(".detail", "Hex")
	p.append("#value", "ff")
	p.press(".detail", "Text")
	p.shows(".input .problem", "cannot show these bytes")
	p.save()
	require.Equal(t, `{"a":1,"b":[1,2]}`+"\xff", c.Get(ctx, "views").Val())
	p.fill("#value", "a\r\nb")
	p.append("#value", "\rc")
	p.save()
	require.Equal(t, "a\r\nb\r\nc", c.Get(ctx, "views").Val())
}

func TestConsoleSavesDocumentsExactly(t *testing.T) {
	t.Parallel()
	p := openConsole(t)
	ctx, c := t.Context(), p.cluster
	members := []string{`"big":9007199254740993`, `"digits":[1.50,-0,1e2,123456789012345678901234567890]`, `"empty":[{},[],""]`}
	for i, value := range awkwardValues {
		members = append(members, fmt.Sprintf(`%s:%s`, p.literal(fmt.Sprint(value, i)), p.literal(value)))
	}
	document := "{" + strings.Join(members, ",") + "}"
	require.NoError(t, c.JSONSet(ctx, "want", "$", document).Err())
	p.goTo("#/data")
	p.create("doc", "json")
	p.paste("#value", document)
	p.enter("#ttl", "1h")
	p.save()
	require.Equal(t, c.JSONGet(ctx, "want").Val(), c.JSONGet(ctx, "doc").Val())
	require.Positive(t, c.TTL(ctx, "doc").Val())

	for i, step := range []struct {
		ttl  string
		want time.Duration
	}{{"2 d", 48 * time.Hour}, {"", 48 * time.Hour}, {"never", 0}} {
		p.paste("#value", strings.Replace(p.valueOf("#value"), fmt.Sprint(9007199254740993+i), fmt.Sprint(9007199254740994+i), 1))
		p.paste("#ttl", step.ttl)
		p.save()
		require.NoError(t, c.JSONSet(ctx, "want", "$.big", fmt.Sprint(9007199254740994+i)).Err())
		require.Equal(t, c.JSONGet(ctx, "want").Val(), c.JSONGet(ctx, "doc").Val())
		require.Equal(t, step.want, c.TTL(ctx, "doc").Val().Round(time.Hour))
	}

	p.paste("#value", `{"a": {"a": 1, "b": {}}, "b": 2, "\u0061": 3}`)
	p.saveFails(`the member "\u0061" twice`)
	p.paste("#value", `"\ud800"`)
	p.saveFails("invalid JSON")
	p.paste("#value", "1")
	p.enter("#ttl", "soon")
	p.saveFails("Invalid TTL")
	require.Equal(t, c.JSONGet(ctx, "want").Val(), c.JSONGet(ctx, "doc").Val())
}

// addElement saves a new element whose inputs fill has filled in, and confirms a blank one.
func (p consolePage) addElement(isBlank bool, fill func()) {
	p.t.Helper()
	p.click("#add")
	fill()
	p.saving(func() {
		p.press(".detail", "Save")
		if isBlank {
			p.answer("Add")
		}
	})
}

func TestConsoleSavesHashFieldsExactly(t *testing.T) {
	t.Parallel()
	p := openConsole(t)
	ctx, c := t.Context(), p.cluster
	p.goTo("#/data")
	p.create("hash", "hash")
	p.fill("#element", "first")
	p.enter("#ttl", "1h")
	p.save()
	want := map[string]string{"first": ""}
	for _, value := range awkwardValues {
		p.addElement(value == "", func() {
			p.fill("#element", value)
			p.fill("#value", value)
		})
		want[value] = value
	}
	require.Equal(t, want, c.HGetAll(ctx, "hash").Val())
	require.Positive(t, c.TTL(ctx, "hash").Val())

	for _, value := range awkwardValues {
		require.NoError(t, c.Del(ctx, "hash").Err())
		require.NoError(t, c.HSet(ctx, "hash", value, value).Err())
		require.NoError(t, c.HExpire(ctx, "hash", 150*time.Minute, value).Err())
		expires := c.HPExpireTime(ctx, "hash", value).Val()
		p.openKey("hash")
		p.shows(".elements", "expires in 2 h")
		p.press(".elements", "Edit")
		p.press(".detail", "Hex")
		p.append("#value", "21")
		require.NoError(t, c.HSet(ctx, "hash", "other", "1").Err())
		p.save()
		require.Equal(t, map[string]string{value: value + "!", "other": "1"}, c.HGetAll(ctx, "hash").Val())
		require.Equal(t, expires, c.HPExpireTime(ctx, "hash", value).Val())
	}

	t.Log("one Save stores the value and both TTLs, whatever the browser's clock says")
	evaluate[any](p.browser, `{ const now = Date.now; Date.now = () => now() - 86_400_000; }`)
	const edit = `[aria-label="Edit other"]`
	fieldTTL := func() time.Duration {
		return (time.Duration(c.HTTL(ctx, "hash", "other").Val()[0]) * time.Second).Round(time.Hour)
	}
	p.click(edit)
	p.fill("#value", "2")
	p.enter("#field-ttl", "3h")
	p.enter("#ttl", "5h")
	p.save()
	require.Equal(t, "2", c.HGet(ctx, "hash", "other").Val())
	require.Equal(t, 3*time.Hour, fieldTTL())
	require.Equal(t, 5*time.Hour, c.TTL(ctx, "hash").Val().Round(time.Hour))

	t.Log("a value that the user has not seen is replaced only on request")
	p.click("#add")
	p.fill("#element", "other")
	p.fill("#value", "3")
	p.saveFails("this field already exists")
	p.saving(func() { p.press(".detail", "Overwrite") })
	require.Equal(t, "3", c.HGet(ctx, "hash", "other").Val())
	require.Equal(t, 3*time.Hour, fieldTTL())
	p.click(edit)
	p.enter("#field-ttl", "never")
	require.NoError(t, c.HIncrBy(ctx, "hash", "other", 1).Err())
	p.save()
	require.Equal(t, "4", c.HGet(ctx, "hash", "other").Val())
	require.Zero(t, fieldTTL())
	p.click(edit)
	p.fill("#value", "mine")
	require.NoError(t, c.HIncrBy(ctx, "hash", "other", 1).Err())
	p.saveFails("another client changed")
	require.Equal(t, "5", c.HGet(ctx, "hash", "other").Val())
}

func TestConsoleSavesListsAndSetsExactly(t *testing.T) {
	t.Parallel()
	p := openConsole(t)
	ctx, c := t.Context(), p.cluster
	want := append([]string{"first"}, awkwardValues...)
	p.goTo("#/data")
	for _, of := range []struct{ kind, input string }{{"set", "#element"}, {"sorted_set", "#element"}, {"list", "#value"}} {
		fill := func(i int) {
			p.fill(of.input, want[i])
			if of.kind == "sorted_set" {
				p.enter("#score", fmt.Sprint(i))
			}
		}
		p.create(of.kind, of.kind)
		fill(0)
		p.save()
		for i := 1; i < len(want); i++ {
			p.addElement(want[i] == "", func() { fill(i) })
		}
	}
	require.ElementsMatch(t, want, c.SMembers(ctx, "set").Val())
	require.Equal(t, want, c.ZRange(ctx, "sorted_set", 0, -1).Val())
	require.Equal(t, want, c.LRange(ctx, "list", 0, -1).Val())

	for i := range want {
		p.press(fmt.Sprintf(".elements tbody tr:nth-child(%d)", i+1), "Edit")
		p.press(".detail", "Hex")
		p.append("#value", "21")
		p.save()
		want[i] += "!"
	}
	require.Equal(t, want, c.LRange(ctx, "list", 0, -1).Val())

	t.Log("a position that now holds another element is left alone")
	require.NoError(t, c.LPop(ctx, "list").Err())
	p.click(`[aria-label="Delete first!"]`)
	p.answer("Delete")
	p.shows(".detail .problem", "Not deleted")
	p.click(`[aria-label="Edit first!"]`)
	p.append("#value", "?")
	p.saveFails("another client changed")
	require.Equal(t, want[1:], c.LRange(ctx, "list", 0, -1).Val())
	p.press(".detail", "Discard and reload")

	p.openKey("sorted_set")
	for typed, score := range map[string]float64{"-inf": math.Inf(-1), "0.1": 0.1, " 1e21 ": 1e21, "9007199254740992": 1 << 53} {
		p.click(`[aria-label="Edit first"]`)
		p.paste("#score", typed)
		p.save()
		require.Equal(t, score, c.ZScore(ctx, "sorted_set", "first").Val())
	}
	p.click(`[aria-label="Edit first"]`)
	for _, refused := range [][2]string{{"9007199254740993", "would become"}, {" ", "Enter a score"}, {"1e999", "Infinity"}} {
		p.paste("#score", refused[0])
		p.saveFails(refused[1])
	}
}

func TestConsoleChangesKeysThatOthersKeepChanging(t *testing.T) {
	t.Parallel()
	p := openConsole(t)
	ctx, c := t.Context(), p.cluster
	count := func() { require.NoError(t, c.Incr(ctx, "counter").Err()) }
	count()
	p.openKey("counter")
	count()
	p.enter("#ttl", "5 min")
	p.save()
	require.Equal(t, "2", c.Get(ctx, "counter").Val())
	require.Positive(t, c.TTL(ctx, "counter").Val())

	p.fill("#value", "0")
	count()
	p.saveFails("another client modified this key")
	count()
	p.saving(func() { p.press(".detail", "Overwrite") })
	require.Equal(t, "0", c.Get(ctx, "counter").Val())
	require.Positive(t, c.TTL(ctx, "counter").Val())

	count()
	p.press(".detail", "Delete")
	p.answer("Delete")
	p.shows(".detail", "Key deleted.")
	require.Zero(t, c.Exists(ctx, "counter").Val())

	for _, input := range []string{"#value", "#ttl"} {
		count()
		p.openKey("counter")
		require.NoError(t, c.PExpireAt(ctx, "counter", time.UnixMilli(1)).Err())
		p.enter(input, "60")
		p.saveFails("no longer exists")
		require.Zero(t, c.Exists(ctx, "counter").Val())
		p.press(".detail", "Discard and reload")
	}
}

func TestConsoleAsksBeforeItLosesAnything(t *testing.T) {
	t.Parallel()
	p := openConsole(t)
	ctx, c := t.Context(), p.cluster
	require.NoError(t, c.RPush(ctx, "list", "a", "b").Err())
	require.NoError(t, c.Set(ctx, "text", "old", 0).Err())
	require.NoError(t, c.Do(ctx, "ACL", "SETUSER", "eve", "on", ">secret", "~*", "+@all").Err())
	require.NoError(t, c.Do(ctx, "ACL", "SETUSER", "default", ">secret").Err())
	p.goTo("#/data")
	p.logIn("eve", "secret")

	t.Log("a double click confirms nothing, and saves once")
	p.click(".keys .leaf")
	for _, place := range []string{".detail > div > .row", ".elements"} {
		p.clickButton(place, "Delete", 2)
		evaluate[any](p.browser, `document.querySelector("dialog")?.close()`) // the second click may have hit Cancel
	}
	p.await(waitTimeout, `!document.querySelector("dialog")`)
	evaluate[any](p.browser, `for (const button of [".detail .danger", "dialog .danger"]) document.querySelector(button).click()`)
	p.answer("Cancel")
	p.click("#add")
	p.fill("#value", "c")
	p.saving(func() {
		evaluate[any](p.browser, `edited.requestSubmit(); edited.requestSubmit()`)
	})
	require.Equal(t, []string{"a", "b", "c"}, c.LRange(ctx, "list", 0, -1).Val())

	t.Log("every way out of an editor asks")
	p.click(".keys .leaf:last-child")
	p.shows(".detail .key", "text")
	p.enter("#value", "draft")
	for _, leave := range []func(){
		func() { p.click(".keys .leaf") }, func() { p.click("#new-key") }, func() { p.choose("#database", "1") },
		func() { p.click("nav a[href='#/users']") }, func() { p.press("#who", "Log out") },
	} {
		leave()
		p.answer("Cancel")
		require.Equal(t, "draft", p.valueOf("#value"))
	}
	require.Equal(t, "0", p.valueOf("#database"))
	require.Contains(t, evaluate[string](p.browser, "location.hash"), "#/data")
	require.False(t, evaluate[bool](p.browser, `dispatchEvent(new Event("beforeunload", {cancelable: true}))`))

	t.Log("the input outlasts the session")
	require.NoError(t, c.ClientKillByFilter(ctx, "USER", "eve").Err())
	p.press(".detail", "Save")
	p.logIn("eve", "secret")
	p.save()
	p.enter("#value", "another draft")
	p.click(".keys .leaf")
	p.answer("Discard")
	p.shows(".detail .key", "list")
	admin := redis.NewClient(&redis.Options{Addr: c.address, Password: "secret"})
	defer admin.Close()
	require.Equal(t, "draft", admin.Get(ctx, "text").Val())
}
