package compat

import (
	"fmt"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"
)

// searchDocuments exercises the Search page and the editor of documents.
func searchDocuments(t *testing.T, b *browser, axe, address string) {
	t.Helper()
	ctx := t.Context()
	client := redis.NewClient(&redis.Options{Addr: address, DB: 13})
	defer client.Close()
	defer client.FlushDB(ctx)
	shows := func(selector, text string) {
		t.Helper()
		b.await(waitTimeout, fmt.Sprintf(`document.querySelector(%q)?.textContent.includes(%q)`, selector, text))
	}
	b.open("#/search?db=13", 1200, "light")
	shows(".index", "has no index")

	const markup = "<img src=x>"
	require.NoError(t, client.Do(ctx, "FT.CREATE", markup+"/?", "ON", "JSON", "SCHEMA", "$.n", "AS", "n", "NUMERIC",
		"$.s", "AS", markup, "TAG").Err())
	for n := range 25 {
		require.NoError(t, client.JSONSet(ctx, fmt.Sprint(markup, n), "$", fmt.Sprintf(`{"n":%d,"s":%q,"id":9007199254740993}`, n, markup)).Err())
	}
	b.open("#/search?db=13&sort=-n", 360, "dark")
	shows("#loaded", "25 matching keys, showing 1 to 20.")
	b.click("summary")
	b.click("#next")
	shows(".hits li", markup+`4{"n":4,"s":"`+markup+`","id":9007199254740993}`)
	require.Zero(t, evaluate[int](b, `document.querySelectorAll("main img").length`))
	b.enter("#query", "@n:[$n $n]\r")
	shows("#loaded.problem", "No such parameter")
	b.enter("#parameters", `{"n": 7}`+"\r")
	shows("#loaded", "1 matching key.")

	require.NoError(t, client.Expire(ctx, markup+"7", time.Hour).Err())
	b.click(".hits button")
	b.enter("textarea", `{"n":`)
	b.click(".editor button.main")
	shows(".detail .problem", "invalid JSON")
	b.checkAccessibility(axe, "search")
	b.enter("textarea", `{"n": 7.50}`)
	b.click(".editor button.main")
	shows("#loaded", "0 matching keys.")
	shows(".detail", "Saved.")
	require.Equal(t, `{"n":7.50}`, client.JSONGet(ctx, markup+"7").Val())
	require.Positive(t, client.TTL(ctx, markup+"7").Val())
	require.NoError(t, client.JSONSet(ctx, markup+"7", "$.n", "8").Err())
	b.enter("textarea", `{"n": 9}`)
	b.click(".editor button.main")
	shows(".detail .problem", "another client modified this key")
	b.press(".detail", "Discard and reload")

	b.open("#/data?db=13", 1200, "light")
	b.click("#new-key")
	b.enter("#name", "new")
	evaluate[any](b, `document.querySelector("#type").value = "json"; document.querySelector("#type").dispatchEvent(new Event("change"))`)
	b.enter("#value", "[1]")
	b.click(".editor button.main")
	shows(".detail .facts", "json")
	require.Equal(t, "[1]", client.JSONGet(ctx, "new").Val())
}
