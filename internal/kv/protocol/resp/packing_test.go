package resp

import (
	"fmt"
	"testing"
)

// OBJECT ENCODING reports the encoding that Redis would choose for a collection's current contents and the current
// settings.
func TestEncodingsFollowTheSettings(t *testing.T) {
	_, address := startServer(t, newFakeBackend(), Options{})
	c := dial(t, address)
	encoding := func(key, want string) {
		t.Helper()
		c.do("OBJECT ENCODING "+key, fmt.Sprintf("$%d\r\n%s\r\n", len(want), want))
	}
	for _, line := range []string{
		"HSET h f 1 g 123456789", "ZADD z 1 a 2 b", "SADD s 1 2 3", "SADD t 1 x", "RPUSH l a b c", "HSET e f 1", "HEXPIRE e 1000 FIELDS 1 f",
	} {
		c.roundTrip(line)
	}
	for _, try := range []struct{ setting, key, before, then string }{
		{"hash-max-listpack-entries 1", "h", "listpack", "hashtable"},
		{"hash-max-ziplist-value 8", "h", "listpack", "hashtable"},
		{"hash-max-ziplist-value 9", "h", "listpack", "listpack"},
		{"hash-max-listpack-entries 1", "e", "listpackex", "listpackex"},
		{"hash-max-listpack-entries 0", "e", "listpackex", "hashtable"},
		{"zset-max-ziplist-entries 1", "z", "listpack", "skiplist"},
		{"zset-max-listpack-value 0", "z", "listpack", "skiplist"},
		{"set-max-intset-entries 2", "s", "intset", "listpack"},
		{"set-max-intset-entries 0 set-max-listpack-entries 0", "s", "intset", "hashtable"},
		{"set-max-listpack-entries 1", "t", "listpack", "hashtable"},
		{"set-max-listpack-entries 1", "s", "intset", "intset"},
		{"list-max-listpack-size 2", "l", "listpack", "quicklist"},
		{"list-max-ziplist-size 3", "l", "listpack", "listpack"},
		{"list-max-listpack-size -1", "l", "listpack", "listpack"},
	} {
		encoding(try.key, try.before)
		c.do("CONFIG SET "+try.setting, "+OK\r\n")
		encoding(try.key, try.then)
		c.do("CONFIG SET hash-max-listpack-entries 512 hash-max-listpack-value 64 zset-max-listpack-entries 128 zset-max-listpack-value 64 "+
			"set-max-intset-entries 512 set-max-listpack-entries 128 list-max-listpack-size -2", "+OK\r\n")
	}
}

func TestSettingsWithoutEffectAreRemembered(t *testing.T) {
	_, address := startServer(t, newFakeBackend(), Options{})
	c := dial(t, address)
	c.do("CONFIG SET stop-writes-on-bgsave-error NO lua-time-limit 100", "+OK\r\n")
	c.do("CONFIG GET stop-writes-on-bgsave-error busy-reply-threshold",
		"*4\r\n$20\r\nbusy-reply-threshold\r\n$3\r\n100\r\n$27\r\nstop-writes-on-bgsave-error\r\n$2\r\nno\r\n")
	c.do("CONFIG SET stop-writes-on-bgsave-error maybe",
		"-ERR CONFIG SET failed (possibly related to argument 'stop-writes-on-bgsave-error') - argument must be 'yes' or 'no'\r\n")
	c.do("CONFIG SET hz x", "-ERR CONFIG SET failed (possibly related to argument 'hz') - argument couldn't be parsed into an integer\r\n")
}
