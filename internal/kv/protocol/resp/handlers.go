package resp

import (
	"slices"
	"strconv"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/protocol/ft"
	"github.com/ringkv/ringkv/internal/kv/protocol/sentinel"
)

// handler executes a command of Connection scope whose arity has been checked.
type handler func(c *conn, args [][]byte, r *command.Reply)

// handlers maps full command names to their handlers.
var handlers = map[string]handler{
	"ping":      ping,
	"echo":      func(_ *conn, args [][]byte, r *command.Reply) { r.Bulk(args[1]) },
	"quit":      quit,
	"reset":     reset,
	"hello":     hello,
	"auth":      auth,
	"select":    selectDB,
	"readonly":  func(c *conn, _ [][]byte, r *command.Reply) { c.setReadAny(true); r.OK() },
	"readwrite": func(c *conn, _ [][]byte, r *command.Reply) { c.setReadAny(false); r.OK() },
	"post":      rejectHTTP,
	"host:":     rejectHTTP,

	"subscribe":            subscribe(kindChannel),
	"psubscribe":           subscribe(kindPattern),
	"ssubscribe":           subscribe(kindShard),
	"unsubscribe":          unsubscribe(kindChannel),
	"punsubscribe":         unsubscribe(kindPattern),
	"sunsubscribe":         unsubscribe(kindShard),
	"publish":              publish(false),
	"spublish":             publish(true),
	"pubsub|channels":      pubsub,
	"pubsub|numpat":        pubsub,
	"pubsub|numsub":        pubsub,
	"pubsub|shardchannels": pubsub,
	"pubsub|shardnumsub":   pubsub,
	"pubsub|help":          help,

	"time": timeNow,
	"role": role,

	"multi":   multi,
	"exec":    execLocal,
	"discard": discard,
	"watch":   rejectWatchInMulti,
	"unwatch": unwatch,

	"wait":         wait,
	"waitaof":      waitAOF,
	"lastsave":     lastSave,
	"save":         save,
	"bgsave":       backgroundSave,
	"bgrewriteaof": func(_ *conn, _ [][]byte, r *command.Reply) { r.Simple("Background append only file rewriting started") },
	"shutdown":     rejectWith(msgNoShutdown),
	"replicaof":    rejectWith("REPLICAOF not allowed in cluster mode. " + msgUseImport),
	"slaveof":      rejectWith("SLAVEOF not allowed in cluster mode. " + msgUseImport),
	"failover":     rejectWith("FAILOVER not allowed in cluster mode. A node hands over to the others when it is stopped"),
	"monitor":      monitor,
	"sync":         syncRDB,
	"psync":        rejectWith(msgNoReplication),
	"replconf":     replConfig,
	"move":         move,

	"debug|error":    debugError,
	"debug|log":      debugLog,
	"debug|protocol": debugProtocol,
	"debug|sleep":    debugSleep,
	"debug|spill":    debugSpill,
	"debug|help":     help,

	"module|list": moduleList,
	"module|load": rejectWith(msgNoModules),
	"module|help": help,

	"json.debug|help": help,

	"function|load":    functionChange,
	"function|delete":  functionChange,
	"function|flush":   functionChange,
	"function|restore": functionChange,
	"function|kill":    scriptKill,
	"function|help":    help,
	"script|kill":      scriptKill,
	"script|debug":     scriptDebug,
	"script|help":      help,

	"acl|whoami":  func(c *conn, _ [][]byte, r *command.Reply) { r.BulkString(c.user.Name()) },
	"acl|users":   aclUsers,
	"acl|list":    aclList,
	"acl|getuser": aclGetUser,
	"acl|cat":     aclCat,
	"acl|genpass": aclGenPass,
	"acl|log":     aclLog,
	"acl|setuser": aclSetUser,
	"acl|deluser": aclDelUser,
	"acl|dryrun":  aclDryRun,
	"acl|save":    aclSaved,
	"acl|load":    aclSaved,
	"acl|help":    help,

	"slowlog|get":   slowlogGet,
	"slowlog|len":   slowlogLen,
	"slowlog|reset": slowlogReset,
	"slowlog|help":  help,

	"latency|latest":    latencyLatest,
	"latency|history":   latencyHistory,
	"latency|reset":     latencyReset,
	"latency|doctor":    latencyDoctor,
	"latency|graph":     latencyGraph,
	"latency|histogram": latencyHistogram,
	"latency|help":      help,

	"client|pause":        clientPause,
	"client|unpause":      clientUnpause,
	"client|unblock":      clientUnblock,
	"client|tracking":     clientTracking,
	"client|trackinginfo": clientTrackingInfo,
	"client|getredir":     clientGetRedir,
	"client|caching":      clientCaching,

	"client|id":       func(c *conn, _ [][]byte, r *command.Reply) { r.Int(int64(c.id)) },
	"client|setname":  clientSetName,
	"client|getname":  clientGetName,
	"client|setinfo":  clientSetInfo,
	"client|info":     clientInfo,
	"client|list":     clientList,
	"client|kill":     clientKill,
	"client|no-evict": clientNoEvict,
	"client|capa":     clientCapa,
	"client|no-order": clientNoOrder,
	"client|no-touch": clientNoTouch,
	"client|reply":    clientReply,
	"client|help":     help,

	"command":                 commandInfoAll,
	"command|count":           func(c *conn, _ [][]byte, r *command.Reply) { r.Int(int64(len(advertisedCommands()))) },
	"command|info":            commandInfo,
	"command|list":            commandList,
	"command|docs":            commandDocs,
	"command|getkeys":         commandGetKeys,
	"command|getkeysandflags": commandGetKeysAndFlags,
	"command|help":            help,

	"config|get":       configGet,
	"config|set":       configSet,
	"config|resetstat": resetStats,
	"config|rewrite":   rejectWith("The server is running without a config file"),
	"config|help":      help,

	"object|help": help,
	"xgroup|help": help,
	"xinfo|help":  help,
	"memory|help": help,

	"memory|stats":        memoryStats,
	"memory|doctor":       memoryDoctor,
	"memory|malloc-stats": mallocStats,
	"memory|purge":        memoryPurge,

	"pfselftest": pfSelfTest,

	"ft.create":      searchHandler(ft.Create),
	"ft.alter":       searchHandler(ft.Alter),
	"ft.dropindex":   searchHandler(ft.DropIndex),
	"ft.aliasadd":    searchHandler(ft.AliasAdd),
	"ft.aliasupdate": searchHandler(ft.AliasUpdate),
	"ft.aliasdel":    searchHandler(ft.AliasDel),
	"ft.aliaslist":   searchHandler(ft.AliasList),
	"ft.search":      searchHandler(ft.Search),
	"ft.aggregate":   searchHandler(ft.Aggregate),
	"ft.cursor|read": searchHandler(ft.CursorRead),
	"ft.cursor|del":  searchHandler(ft.CursorDel),
	"ft.info":        searchHandler(ft.Info),
	"ft.tagvals":     searchHandler(ft.TagVals),
	"ft._list":       searchHandler(ft.List),
	"ft.config|get":  searchHandler(ft.ConfigGet),

	"info":    info,
	"migrate": migrate,

	"sentinel|get-master-addr-by-name": sentinelHandler((*sentinel.Sentinel).MasterAddress),
	"sentinel|master":                  sentinelHandler((*sentinel.Sentinel).Master),
	"sentinel|masters":                 sentinelHandler(sentinelMasters),
	"sentinel|replicas":                sentinelReplicas,
	"sentinel|slaves":                  sentinelReplicas,
	"sentinel|sentinels":               sentinelHandler((*sentinel.Sentinel).Sentinels),
	"sentinel|ckquorum":                sentinelHandler((*sentinel.Sentinel).CheckQuorum),
	"sentinel|myid":                    sentinelHandler(sentinelMyID),
	"sentinel|help":                    help,

	"asking":                        func(_ *conn, _ [][]byte, r *command.Reply) { r.OK() }, // slots never migrate
	"cluster|slots":                 topologyHandler("slots", clusterSlots),
	"cluster|shards":                topologyHandler("shards", clusterShards),
	"cluster|nodes":                 topologyHandler("nodes", clusterNodes),
	"cluster|info":                  clusterInfo,
	"cluster|myid":                  clusterMyID,
	"cluster|myshardid":             clusterMyID,
	"cluster|keyslot":               clusterKeySlot,
	"cluster|replicas":              clusterReplicas,
	"cluster|slaves":                clusterReplicas,
	"cluster|links":                 clusterLinks,
	"cluster|count-failure-reports": clusterFailureReports,
	"cluster|help":                  help,
	"cluster|addslots":              rejectClusterChange,
	"cluster|addslotsrange":         rejectClusterChange,
	"cluster|bumpepoch":             rejectClusterChange,
	"cluster|delslots":              rejectClusterChange,
	"cluster|delslotsrange":         rejectClusterChange,
	"cluster|failover":              rejectClusterChange,
	"cluster|flushslots":            rejectClusterChange,
	"cluster|forget":                rejectClusterChange,
	"cluster|meet":                  rejectClusterChange,
	"cluster|replicate":             rejectClusterChange,
	"cluster|reset":                 rejectClusterChange,
	"cluster|saveconfig":            acknowledge,
	"cluster|set-config-epoch":      rejectClusterChange,
	"cluster|setslot":               rejectClusterChange,
}

// syntaxError appends the error for invalid options.
func syntaxError(r *command.Reply) { r.Error(command.ErrSyntax) }

// is reports whether arg equals the uppercase word, ignoring case.
func is(arg []byte, word string) bool { return command.Is(arg, word) }

// PING [message]
func ping(c *conn, args [][]byte, r *command.Reply) {
	if err := c.server.loadingError(); err != "" {
		r.Error(err)
		return
	}
	if len(args) < 3 && c.proto < 3 && c.isSubscribed() { // the reply looks like a message
		r.Array(2)
		r.BulkString("pong")
		r.Bulk(slices.Concat(args[1:]...))
		return
	}
	switch len(args) {
	case 1:
		r.Simple("PONG")
	case 2:
		r.Bulk(args[1])
	default:
		r.Error("ERR wrong number of arguments for 'ping' command")
	}
}

// QUIT
func quit(c *conn, _ [][]byte, r *command.Reply) {
	c.closing = true
	r.OK()
}

// httpWarningInterval is the minimum interval between warnings about HTTP requests.
const httpWarningInterval = time.Minute

// rejectHTTP handles a line of an HTTP request by closing the connection. See the command's entry in the command table.
func rejectHTTP(c *conn, _ [][]byte, _ *command.Reply) {
	c.group.err = protocolError("this port speaks the Redis protocol, not HTTP")
	s := c.server
	now := time.Now().UnixNano()
	if last := s.stats.lastHTTPWarning.Load(); (last == 0 || now-last > int64(httpWarningInterval)) &&
		s.stats.lastHTTPWarning.CompareAndSwap(last, now) {
		s.options.Logger.Warn("closed a connection that sent an HTTP request to a Redis port: possible cross-protocol attack from a web "+
			"page, or a client configured with the wrong port",
			"client", c.id, "address", c.remote, "port", c.local)
	}
}

// RESET
func reset(c *conn, _ [][]byte, r *command.Reply) {
	c.replyOff, c.skipNext = false, false
	c.setReadAny(false)
	c.stopTracking()
	c.endTransaction()
	c.database.Store(0)
	c.server.subscriptions.unsubscribeAll(c)
	c.server.monitors.remove(c)
	c.group.sealed, c.group.flushPushes = true, true // drops the pending messages before the client can subscribe again
	c.setProto(2, r)
	c.mu.Lock()
	c.attrs.name, c.attrs.noEvict, c.attrs.noTouch, c.attrs.noOrder = "", false, false, false
	c.mu.Unlock()
	c.login.Store(nil)
	c.setUser(c.anonymousIn(c.users))
	r.Simple("RESET")
}

func (c *conn) setProto(version uint8, r *command.Reply) {
	c.proto, r.Proto = version, version
	c.mu.Lock()
	c.attrs.proto = version
	c.mu.Unlock()
}

// setReadAny sets whether any replica may serve the connection's reads, or only leaders.
func (c *conn) setReadAny(any bool) {
	c.readAny = any
	c.mu.Lock()
	c.attrs.readAny = any
	c.mu.Unlock()
}

// helloOptions are the arguments of HELLO.
type helloOptions struct {
	version              uint8
	user, password, name []byte // nil if not given
}

// parseHello parses the arguments of HELLO, or returns an error reply.
func parseHello(args [][]byte, current uint8) (o helloOptions, errMsg string) {
	o.version = current
	if len(args) >= 2 {
		switch v, err := strconv.ParseInt(string(args[1]), 10, 64); {
		case err != nil:
			return o, "ERR Protocol version is not an integer or out of range"
		case v < 2 || v > 3:
			return o, "NOPROTO unsupported protocol version"
		default:
			o.version = uint8(v)
		}
	}
	for i := 2; i < len(args); i++ {
		more := len(args) - 1 - i
		switch {
		case is(args[i], "AUTH") && more >= 2:
			o.user, o.password = args[i+1], args[i+2]
			i += 2
		case is(args[i], "SETNAME") && more >= 1:
			if !validName(args[i+1]) {
				return o, errClientName
			}
			o.name = args[i+1]
			i++
		default:
			return o, "ERR Syntax error in HELLO option '" + string(command.Redacted(args)[i]) + "'"
		}
	}
	return o, ""
}

// hasValidCredentials reports whether a queued HELLO will pass authentication.
func (c *conn) hasValidCredentials(o helloOptions) bool {
	if o.user == nil {
		return true
	}
	_, ok := c.users.Login(string(o.user), string(o.password))
	return ok
}

// HELLO [protover [AUTH username password] [SETNAME clientname]]
func hello(c *conn, args [][]byte, r *command.Reply) {
	o, errMsg := parseHello(args, c.proto)
	if errMsg != "" {
		r.Error(errMsg)
		return
	}
	if o.user != nil && !c.server.options.SentinelOnly {
		if errMsg = c.logIn(string(o.user), string(o.password)); errMsg != "" {
			r.Error(errMsg)
			return
		}
	}
	if c.user == nil {
		r.Error(c.refusalOr(errNoAuthHello))
		return
	}
	if o.name != nil {
		c.setName(o.name)
	}
	c.setProto(o.version, r)
	fields, zone := 7, c.server.zone()
	if zone != "" {
		fields++
	}
	r.Map(fields)
	r.BulkString("server")
	r.BulkString("redis")
	r.BulkString("version")
	r.BulkString(reportedVersion)
	r.BulkString("proto")
	r.Int(int64(o.version))
	r.BulkString("id")
	r.Int(int64(c.id))
	r.BulkString("mode")
	r.BulkString(c.mode())
	r.BulkString("role")
	r.BulkString(c.role())
	r.BulkString("modules")
	moduleList(c, nil, r)
	if zone != "" {
		r.BulkString("availability_zone")
		r.BulkString(zone)
	}
}

// AUTH [username] password
func auth(c *conn, args [][]byte, r *command.Reply) {
	name := access.DefaultName
	switch {
	case len(args) > 3:
		syntaxError(r)
		return
	case len(args) == 3:
		name = string(args[1])
	case !c.server.users().User(name).NeedsPassword():
		r.Error(c.refusalOr(errNoPassword))
		return
	}
	if errMsg := c.logIn(name, string(args[len(args)-1])); errMsg != "" {
		r.Error(errMsg)
		return
	}
	r.OK()
}

// TIME
func timeNow(_ *conn, _ [][]byte, r *command.Reply) {
	now := time.Now().UnixMicro()
	r.Array(2)
	r.BulkString(strconv.FormatInt(now/1e6, 10))
	r.BulkString(strconv.FormatInt(now%1e6, 10))
}
