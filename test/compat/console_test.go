package compat

import (
	"context"
	"flag"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kvctl/load"
)

// screenshotDir is the output directory for the manual's screenshots. If empty, none are taken.
var screenshotDir = flag.String("pictures", "", "write screenshots of the console into this directory")

// TestConsoleInBrowser drives the web console of the shared cluster in a real browser.
func TestConsoleInBrowser(t *testing.T) {
	if nodes == nil {
		t.Skip("slow: starts real processes")
	}
	awaitLeaders(t)
	axe, err := os.ReadFile("../../build/console/node_modules/axe-core/axe.min.js")
	if err != nil {
		skipMissing(t, "the npm packages are not installed: run `make console-packages`")
	}
	server := nodes.Status(t.Context()).Nodes[0]
	if *screenshotDir != "" {
		takeScreenshots(t, *screenshotDir, server.RESP, "http://"+server.HTTP)
		return
	}
	const user, password = "eve", "p@ss:w/rd"
	client := redis.NewClient(&redis.Options{Addr: server.RESP})
	defer client.Close()
	require.NoError(t, client.Do(t.Context(), "ACL", "SETUSER", user, "reset", "on", ">"+password, "~*", "&*", "+@all").Err())
	defer client.Do(t.Context(), "ACL", "DELUSER", user)
	const markup = `<img src=x onerror="document.title='owned'">`
	const key = "console:" + markup
	require.NoError(t, client.Set(t.Context(), key, markup, 0).Err())
	require.NoError(t, client.HSet(t.Context(), "console/cart", markup, markup).Err())
	require.NoError(t, client.HSet(t.Context(), "console/raw", "\xff\x00", "a name that is no text").Err())
	require.NoError(t, client.Set(t.Context(), "..", "dots", 0).Err())
	defer client.Del(t.Context(), key, "console/cart", "console/raw", "console/new", "..")

	b := openBrowser(t, "http://"+server.HTTP)
	const healthy = `document.querySelector("#sentence")?.textContent.startsWith("All 3 nodes are up")`
	b.open("", 1200, "light")
	b.await(waitTimeout, healthy)

	b.click("#who button")
	b.checkAccessibility(string(axe), "login")
	b.enter("#user", user)
	b.enter("#password", "wrong")
	b.click("form.login button.main")
	b.await(waitTimeout, `document.querySelector("form.login .problem").textContent.includes("invalid username-password")`)
	b.enter("#password", password)
	b.click("form.login button.main")
	b.await(waitTimeout, `document.querySelector("#who").textContent.startsWith("`+user+`")`)

	// A user who may not view the cluster status is told which permission is missing, and gets a link to the Data page.
	require.NoError(t, client.Do(t.Context(), "ACL", "SETUSER", user, "-info").Err())
	b.open("", 1200, "light")
	b.await(waitTimeout,
		`document.querySelector("#sentence")?.textContent.includes("with the rule +info") && document.querySelector("main a[href='#/data']")`)
	require.NoError(t, client.Do(t.Context(), "ACL", "SETUSER", user, "+info").Err())

	b.open("#/data?prefix=console:", 360, "dark")
	b.click(".keys .leaf")
	b.await(waitTimeout, `document.querySelector("textarea")`)
	require.Equal(t, markup, evaluate[string](b, `document.querySelector("textarea").value`))
	require.Equal(t, key, evaluate[string](b, `document.querySelector(".key").textContent`))
	require.Zero(t, evaluate[int](b, `document.querySelectorAll("main img").length`))
	b.checkAccessibility(string(axe), "data")

	require.NoError(t, client.Set(t.Context(), key, "theirs", 0).Err())
	b.enter("textarea", "mine")
	b.click(".editor button.main")
	b.await(waitTimeout, `document.querySelector(".detail .problem")?.textContent.includes("another client modified this key")`)
	require.Equal(t, "theirs", client.Get(t.Context(), key).Val())
	require.Equal(t, "mine", evaluate[string](b, `document.querySelector("textarea").value`), "unsaved input is preserved")
	b.click(".detail .problem button")
	b.await(waitTimeout, `document.querySelector("textarea")?.value === "theirs"`)
	b.enter("textarea", "mine")
	b.click(".editor button.main")
	b.await(waitTimeout, `document.querySelector(".detail").textContent.includes("Saved.")`)
	require.Equal(t, "mine", client.Get(t.Context(), key).Val())

	use := func() {
		_, err := client.Pipelined(t.Context(), func(p redis.Pipeliner) error {
			for range 50 {
				p.HLen(t.Context(), "console/cart")
			}
			return nil
		})
		require.NoError(t, err)
	}
	use()
	b.open("#/heat", 1200, "light")
	for end := time.Now().Add(waitTimeout); !evaluate[bool](b,
		`Boolean(document.querySelector("tbody")?.textContent.includes("console/cart"))`); use() {
		require.True(t, time.Now().Before(end), "a frequently used key is not shown as hot")
	}
	for _, page := range []struct{ name, ready string }{
		{"heat", `document.querySelector(".heat .leader")`}, {"memory", `document.querySelector(".usage tbody th")`},
		{"plan", `document.querySelectorAll(".rings .copy").length === 6`}, {"latency", `document.querySelector("tbody th")`},
		{"users", `document.querySelector("tbody")?.textContent.includes("` + user + `")`},
		{"backups", `document.querySelector("h2")?.textContent.includes("not configured")`}, {"", healthy},
	} {
		b.open("#/"+page.name, 360, "light")
		b.await(waitTimeout, page.ready)
		b.checkAccessibility(string(axe), "light "+page.name)
		b.open("#/"+page.name, 1200, "dark")
		b.await(waitTimeout, page.ready)
		b.checkAccessibility(string(axe), "dark "+page.name)
	}
	b.open("#/users", 1200, "light")
	b.await(waitTimeout, `document.querySelector("form:not([hidden])")`)
	b.enter("#name", "shop")
	b.click("form button.main")
	b.await(waitTimeout, `document.querySelector("dialog .secret")`)
	b.checkAccessibility(string(axe), "a new password")
	shop := redis.NewClient(&redis.Options{
		Addr: server.RESP, Username: "shop", Password: evaluate[string](b, `document.querySelector("dialog .secret").textContent`),
	})
	defer shop.Close()
	require.ErrorIs(t, shop.Get(t.Context(), "console/none").Err(), redis.Nil)
	require.ErrorContains(t, shop.Do(t.Context(), "ACL", "LIST").Err(), "NOPERM")
	b.press("dialog", "Done")
	b.click(`[aria-label="New password: shop"] ~ .danger`)
	b.answer("Delete")
	b.await(waitTimeout, `!document.querySelector("tbody").textContent.includes("shop")`)
	require.ErrorIs(t, client.Do(t.Context(), "ACL", "GETUSER", "shop").Err(), redis.Nil)
	b.open("#/data", 360, "light")
	b.click("#new-key")
	b.enter("#name", "console/new")
	evaluate[any](b, `document.querySelector("#type").value = "hash"; document.querySelector("#type").dispatchEvent(new Event("change"))`)
	b.enter("#element", "colour")
	b.enter("#value", "red")
	b.checkAccessibility(string(axe), "a new key")
	b.click(".detail button.main")
	b.await(waitTimeout, `document.querySelector(".elements")?.textContent.includes("colour")`)
	require.Equal(t, "red", client.HGet(t.Context(), "console/new", "colour").Val())
	b.enter("#ttl", "2h")
	b.press(".detail", "Save")
	b.await(waitTimeout, `document.querySelector(".facts")?.textContent.includes("expires in 2 h")`)
	require.Positive(t, client.TTL(t.Context(), "console/new").Val())
	b.open("#/data?prefix=console/raw", 1200, "light")
	b.click(".keys .leaf")
	b.press(".elements", "Delete")
	b.answer("Delete")
	b.await(waitTimeout, `document.querySelector(".detail").textContent.includes("does not exist")`)
	require.Zero(t, client.Exists(t.Context(), "console/raw").Val(), "deleting the last element deletes the key")
	b.open("#/data?prefix=..", 1200, "light")
	b.click(".keys .leaf")
	b.await(waitTimeout, `document.querySelector("textarea")?.value === "dots"`)

	browseKeys(t, b, string(axe), server.RESP, user)
	searchDocuments(t, b, string(axe), server.RESP)

	b.open("#/", 1200, "light")
	b.await(waitTimeout, healthy)
	last := nodes.Status(t.Context()).Nodes[2]
	require.NoError(t, syscall.Kill(last.PID, syscall.SIGKILL))
	b.await(3*time.Second, `document.querySelector("#sentence").textContent.startsWith("Node `+last.Name+` is down.")`)
	b.await(waitTimeout, healthy)
	awaitLeaders(t)
	require.Empty(t, b.problems)
}

// takeScreenshots runs a load for a few minutes and then takes the manual's screenshots. It runs instead of the test.
func takeScreenshots(t *testing.T, dir, address, console string) {
	t.Helper()
	b := openBrowser(t, console) // first, so that the screenshot follows the load without a gap
	for _, rate := range []float64{900, 1400, 2000, 1700, 1200} {
		l, err := load.New(load.Options{Addresses: plain.addresses(), Keys: 1000, Rate: rate, ReadFraction: 0.8, ValueBytes: 400})
		require.NoError(t, err)
		require.NoError(t, l.Fill(t.Context()))
		some, end := context.WithTimeout(t.Context(), 30*time.Second)
		require.NoError(t, l.Run(some))
		end()
		defer func() { require.NoError(t, l.Clean(t.Context())) }()
	}
	save := func(name string) {
		picture, err := chromedp.Run(b.ctx, chromedp.FullScreenshot(100))
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(filepath.Join(dir, name+".png"), picture, 0o644))
	}
	for _, p := range []struct {
		name, page, scheme string
		width              int64
	}{
		{"overview", "#/", "light", 1100}, {"dark", "#/", "dark", 1100}, {"phone", "#/", "dark", 360}, {"plan", "#/plan?nodes=5", "light", 1100},
		{"heat", "#/heat", "light", 1100},
	} {
		b.open(p.page, p.width, p.scheme)
		b.await(waitTimeout, `document.querySelector("table tbody th")`)
		save(p.name)
	}
	showSampleKeys(t, b, address)
	save("data")
}
