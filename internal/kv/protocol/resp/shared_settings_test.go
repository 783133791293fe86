package resp

import "testing"

// laggingSettings is a node whose replicas have applied no CONFIG SET yet.
type laggingSettings struct{ *fakeBackend }

func (laggingSettings) Setting(string) string { return "" }

func TestSharedSettingsDoNotDependOnLocalReplicas(t *testing.T) {
	b := newFakeBackend()
	_, lagging := startServer(t, laggingSettings{b}, Options{})
	_, current := startServer(t, b, Options{})
	here, exists := dial(t, lagging), dial(t, current)
	here.do("CONFIG SET hash-max-listpack-entries 7\r\nCONFIG GET hash-max-ziplist-entries\r\nCONFIG SET hash-max-listpack-entries 512",
		"+OK\r\n*2\r\n$24\r\nhash-max-ziplist-entries\r\n$1\r\n7\r\n+OK\r\n")
	exists.do("CONFIG GET hash-max-listpack-entries", "*2\r\n$25\r\nhash-max-listpack-entries\r\n$3\r\n512\r\n")

	exists.do("CONFIG SET notify-keyspace-events KEA", "+OK\r\n")
	here.do("CONFIG GET notify-*", "*2\r\n$22\r\nnotify-keyspace-events\r\n$3\r\nAKE\r\n")
	here.do(`CONFIG SET notify-keyspace-events ""`, "+OK\r\n")
	exists.do("CONFIG GET notify-*", "*2\r\n$22\r\nnotify-keyspace-events\r\n$0\r\n\r\n")
}
