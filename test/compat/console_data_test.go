package compat

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"
)

// browseKeys exercises the key tree on the Data page. The browser is logged in as user, who has all permissions.
func browseKeys(t *testing.T, b *browser, axe, address, user string) {
	t.Helper()
	ctx := t.Context()
	client := redis.NewClient(&redis.Options{Addr: address, DB: 13})
	defer client.Close()
	require.NoError(t, client.FlushDB(ctx).Err())
	defer client.FlushDB(ctx)
	const markup, binary = "<img src=x>", "odd:\xff\x00*:\u202e"
	long := "odd:" + strings.Repeat("\xfe", 60_000)
	require.NoError(t, client.MSet(ctx, "user:10", "ten", "user:9", strings.Repeat("v", 5000), "user:", "v", "plain", "v", "", "no name",
		"odd:"+markup+":a", "v", binary, "binary", long, "long", "deep"+strings.Repeat(":", 5000), "v").Err())
	require.NoError(t, client.HSet(ctx, "user:9:cart", "apple", 3).Err())
	require.NoError(t, client.Expire(ctx, "user:10", 150*time.Minute).Err())

	rows := func(want ...string) {
		t.Helper()
		text, err := json.Marshal(strings.Join(want, "|"))
		require.NoError(t, err)
		b.await(waitTimeout, `[...document.querySelectorAll(".keys .name")].map((e) => e.textContent.slice(0, 20)).join("|") === `+string(text))
	}
	has := func(selector, text string) {
		t.Helper()
		b.await(waitTimeout, fmt.Sprintf(`document.querySelector(%q)?.textContent.includes(%q)`, selector, text))
	}
	value := func(text string) {
		t.Helper()
		b.await(waitTimeout, fmt.Sprintf(`document.querySelector("textarea")?.value === %q`, text))
	}
	choose := func(selector, option string) {
		const script = `void Object.assign(document.querySelector(%q), {value: %q}).dispatchEvent(new Event("change"))`
		evaluate[any](b, fmt.Sprintf(script, selector, option))
	}
	filter := func(pattern string) {
		t.Helper()
		b.enter("#pattern", pattern)
		b.await(waitTimeout, fmt.Sprintf(`new URLSearchParams(location.hash).get("match") === %q`, pattern)) // the scan has restarted
	}
	press := func(keys ...string) {
		t.Helper()
		require.NoError(t, chromedp.Do(b.ctx, chromedp.KeyEvent(strings.Join(keys, ""))))
	}

	// The tree is sorted, and works with the keyboard alone.
	b.open("#/data?db=13", 1200, "light")
	rows("deep:", "odd:", "user:", "(empty)", "plain")
	has(".keys .folder:nth-child(3)", "4 keys")
	has("#database option:checked", "13 (10 keys)")
	evaluate[any](b, `document.querySelector("#new-key").focus()`)
	press(kb.Tab, kb.ArrowDown, kb.ArrowDown, kb.ArrowRight)
	rows("deep:", "odd:", "user:", "9:", "(empty)", "9", "10", "(empty)", "plain")
	has(".keys tbody tr:nth-child(6)", "KiB")
	press(kb.End, kb.ArrowUp, kb.Enter)
	value("no name")
	press(kb.ArrowUp, kb.Enter)
	value("ten")
	has(".keys [aria-selected=true]", "2 h")
	b.checkAccessibility(axe, "key tree")
	b.click(".detail .danger")
	b.checkAccessibility(axe, "a confirmation")
	b.answer("Delete")
	rows("deep:", "odd:", "user:", "9:", "(empty)", "9", "(empty)", "plain")
	press(kb.ArrowUp, kb.ArrowLeft, kb.ArrowLeft)
	rows("deep:", "odd:", "user:", "(empty)", "plain")
	has(".keys .folder:nth-child(3)", "3 keys")

	// Any name is displayed as text, and can be opened and used as a filter.
	filter("odd:")
	rows("odd:", markup+":", `\xff\x00*:`, `\xfe\xfe\xfe\xfe\xfe`)
	require.Zero(t, evaluate[int](b, `document.querySelectorAll("main img").length`))
	b.click(".keys .leaf")
	value("long")
	b.checkAccessibility(axe, "unusual key names")
	b.click(".keys .folder:nth-child(3) td")
	press(kb.Tab, kb.Enter)
	rows("odd:", `\xff\x00*:`, `\xe2\x80\xae`)
	require.Equal(t, `odd:\xff\x00\*:*`, evaluate[string](b, `document.querySelector("#pattern").value`))
	b.click(".keys .leaf")
	value("binary")
	filter("deep")
	b.await(waitTimeout, `document.querySelectorAll(".keys .name").length === 13`)

	filter("*:9*")
	rows("user:", "9:", "9")
	choose("#type-filter", "hash")
	rows("user:", "9:", "cart")
	b.click(".keys .leaf")
	has(".elements", "apple")
	choose("#database", "14")
	has("#loaded", "No matching keys.")
	has(".detail", "Select a key")

	// A large database loads in batches, and the filters also find keys that are not loaded.
	var many []any
	for i := range 10_500 {
		many = append(many, fmt.Sprint("many:", i), "v")
	}
	require.NoError(t, client.MSet(ctx, many...).Err())
	b.open("#/data?db=13&match=many:", 1200, "dark")
	has("#loaded", "10,000 matching keys loaded")
	has(".keys .folder", "10,000+ keys")
	b.click("#more")
	has(".keys .folder", "10,500 keys")
	has(".keys .more", "10,400 hidden")
	b.click(".keys .more")
	b.await(waitTimeout, `document.activeElement.querySelector(".name")?.textContent === "100"`)

	// Each missing permission removes only the feature that needs it.
	require.NoError(t, client.Do(ctx, "ACL", "SETUSER", user, "resetkeys", "~user:*", "-memory", "-dbsize").Err())
	defer client.Do(ctx, "ACL", "SETUSER", user, "allkeys", "+@all")
	b.open("#/data?db=13&match=*", 360, "light")
	rows("user:", "9:", "(empty)", "9")
	has("#loaded", "+memory|usage")
	b.checkAccessibility(axe, "limited permissions")
	require.NoError(t, client.Do(ctx, "ACL", "SETUSER", user, "-scan").Err())
	filter("user:9:cart")
	has("#loaded", "with the rule +scan")
	press(kb.Enter)
	has(".elements", "apple")
}

// showSampleKeys opens the Data page with the keys of a small shop, for the manual's screenshot.
func showSampleKeys(t *testing.T, b *browser, address string) {
	t.Helper()
	ctx := t.Context()
	client := redis.NewClient(&redis.Options{Addr: address, DB: 1})
	defer client.Close()
	_, err := client.Pipelined(ctx, func(p redis.Pipeliner) error {
		for i := range 1200 {
			p.Set(ctx, fmt.Sprint("session:", i), "token", time.Hour)
			p.Set(ctx, fmt.Sprint("product:", i%340), "{}", 0)
			p.LPush(ctx, "queue:email", i)
			p.ZAdd(ctx, "leaderboard", redis.Z{Member: i, Score: float64(i)})
		}
		for i := range 6 {
			p.HSet(ctx, fmt.Sprint("cart:", 1041+i), "apple", 3, "bread", 1, "coffee", i+1)
			p.Expire(ctx, fmt.Sprint("cart:", 1041+i), time.Duration(25+50*i)*time.Minute)
		}
		p.SAdd(ctx, "features", "search", "reviews")
		p.XAdd(ctx, &redis.XAddArgs{Stream: "orders", Values: []string{"cart", "1040"}})
		return nil
	})
	require.NoError(t, err)
	b.open("#/data?db=1", 1100, "light")
	require.NoError(t, chromedp.Do(b.ctx, chromedp.EmulateViewport(1100, 720)))
	b.click(".keys .folder td")
	b.click(".keys .leaf:nth-child(3)")
	b.await(waitTimeout, `document.querySelector(".elements td") && !document.querySelector(".keys").textContent.includes("–")`)
}
