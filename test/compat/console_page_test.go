package compat

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"
)

// consolePage is a browser on the console of a cluster of its own.
type consolePage struct {
	*browser
	cluster *dedicatedCluster
}

func openConsole(t *testing.T) consolePage {
	t.Helper()
	c := startDedicatedCluster(t)
	p := consolePage{openBrowser(t, "http://"+c.local.Status(t.Context()).Nodes[0].HTTP), c}
	t.Cleanup(func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		require.Empty(t, p.problems)
	})
	return p
}

// literal returns text as a JavaScript string.
func (p consolePage) literal(text string) string {
	quoted, err := json.Marshal(text)
	require.NoError(p.t, err)
	return string(quoted)
}

// shows waits until an element contains a text.
func (p consolePage) shows(selector, text string) {
	p.t.Helper()
	p.await(waitTimeout, fmt.Sprintf(`document.querySelector(%q)?.textContent.includes(%s)`, selector, p.literal(text)))
}

// valueOf returns the text in an input.
func (p consolePage) valueOf(selector string) string {
	p.t.Helper()
	p.await(waitTimeout, fmt.Sprintf(`document.querySelector(%q)`, selector))
	return evaluate[string](p.browser, fmt.Sprintf(`document.querySelector(%q).value`, selector))
}

// press clicks the last button with a label inside the elements that match a selector, once it is enabled.
func (b *browser) press(selector, label string) {
	b.t.Helper()
	b.clickButton(selector, label, 1)
}

// clickButton is press with a number of clicks, which all hit the same spot.
func (b *browser) clickButton(selector, label string, clicks int) {
	b.t.Helper()
	button := fmt.Sprintf(`[...document.querySelectorAll(%q)].findLast((e) => e.textContent === %q && !e.disabled && !e.closest("[inert]"))`,
		selector+" button", label)
	b.await(waitTimeout, button)
	spot := evaluate[[]float64](b, `((e) => {
		e.scrollIntoView({block: "center"});
		const r = e.getBoundingClientRect();
		return [r.x + r.width / 2, r.y + r.height / 2];
	})(`+button+`)`)
	for n := range clicks {
		require.NoError(b.t, chromedp.Do(b.ctx, chromedp.MouseClickXY(spot[0], spot[1], chromedp.ClickCount(n+1))))
	}
}

// answer presses a button of the topmost dialog, and waits until the page has handled that.
func (b *browser) answer(label string) {
	b.t.Helper()
	b.await(waitTimeout, `window.asking = document.querySelector("dialog:last-of-type .subject")`)
	b.press("dialog:last-of-type", label)
	b.await(waitTimeout, `!asking.isConnected`)
}

// choose selects an option.
func (p consolePage) choose(selector, option string) {
	p.t.Helper()
	p.await(waitTimeout, fmt.Sprintf(`document.querySelector(%q)`, selector))
	const script = `void Object.assign(document.querySelector(%q), {value: %q}).dispatchEvent(new Event("change"))`
	evaluate[any](p.browser, fmt.Sprintf(script, selector, option))
}

// edit runs editing commands of the browser, as a keyboard shortcut does.
func (p consolePage) edit(commands ...string) {
	p.t.Helper()
	_, err := chromedp.Call(p.ctx, input.DispatchKeyEvent,
		input.DispatchKeyEventParams{Type: input.DispatchKeyEventTypeRawKeyDown, Commands: commands})
	require.NoError(p.t, err)
}

// paste replaces the contents of an input through the clipboard.
func (p consolePage) paste(selector, text string) {
	p.t.Helper()
	p.valueOf(selector)
	evaluate[any](p.browser, fmt.Sprintf(`document.querySelector(%q).focus();
		addEventListener("copy", (e) => { e.clipboardData.setData("text/plain", %s); e.preventDefault(); }, {once: true})`,
		selector, p.literal(text)))
	p.edit("copy", "selectAll", "deleteBackward")
	if text != "" {
		p.edit("paste")
	}
}

// isText reports whether a user would enter a value as text rather than as hex.
func isText(value string) bool { return utf8.ValidString(value) && !strings.Contains(value, "\x00") }

// fill enters any bytes into an input that has views.
func (p consolePage) fill(selector, value string) {
	p.t.Helper()
	p.paste(selector, "")
	views := ".input:has(" + selector + ")"
	if isText(value) {
		p.press(views, "Text")
		p.paste(selector, value)
		return
	}
	p.press(views, "Hex")
	p.paste(selector, hex.EncodeToString([]byte(value)))
}

// append types at the end of an input.
func (p consolePage) append(selector, text string) {
	p.t.Helper()
	p.valueOf(selector)
	evaluate[any](p.browser, fmt.Sprintf(`document.querySelector(%q).focus()`, selector))
	p.edit("moveToEndOfDocument")
	require.NoError(p.t, chromedp.Do(p.ctx, chromedp.KeyEvent(text)))
}

// openKey shows the only key with a prefix on a new Data page.
func (p consolePage) openKey(prefix string) {
	p.t.Helper()
	p.goTo("#/data?match=" + prefix)
	p.click(".keys .leaf")
	p.shows(".detail .key", prefix)
}

// goTo replaces the page, which must have no unsaved input.
func (p consolePage) goTo(page string) {
	p.t.Helper()
	if !evaluate[bool](p.browser, `location.protocol === "http:"`) {
		p.open(page, 1200, "light")
		return
	}
	evaluate[any](p.browser, fmt.Sprintf(`window.left = document.querySelector("main > *");
		history.replaceState(null, "", "#"); void location.assign(%q)`, page))
	p.await(waitTimeout, `!left?.isConnected`)
}

// save presses Save and waits until the console says that it has saved.
func (p consolePage) save() {
	p.t.Helper()
	p.saving(func() { p.press(".detail", "Save") })
}

// saving runs steps after which the console must say that it has saved.
func (p consolePage) saving(steps func()) {
	p.t.Helper()
	evaluate[any](p.browser, `void (window.edited = document.querySelector(".detail form"))`)
	steps()
	p.await(waitTimeout, `!edited.isConnected && document.querySelector(".detail .facts")`)
	p.shows(".detail", "Saved.")
}

// saveFails presses Save and waits for an error.
func (p consolePage) saveFails(message string) {
	p.t.Helper()
	p.press(".detail", "Save")
	p.shows(".detail > div > .problem", message)
}

// create fills in the name and the type of a new key.
func (p consolePage) create(name, kind string) {
	p.t.Helper()
	p.click("#new-key")
	p.choose("#type", kind)
	p.fill("#name", name)
}

// logIn submits the login form.
func (p consolePage) logIn(user, password string) {
	p.t.Helper()
	p.enter("#user", user)
	p.enter("#password", password)
	p.press("form.login", "Log in")
	p.shows("#who span", user)
}
