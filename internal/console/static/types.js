// The node's responses. The Go types with the same names document the fields.

/** @typedef {{problem: boolean, what: string, advice?: string}} Finding */

/**
 * @typedef {object} Row
 * @property {string} name
 * @property {string} state
 * @property {string} [zone]
 * @property {string} [http]
 * @property {string} [problem]
 * @property {string} [version]
 * @property {number} leads
 * @property {number} copies
 * @property {number} keys
 * @property {number} bytes
 * @property {number} memoryUsed
 * @property {number} memoryLimit
 * @property {number} diskFree
 * @property {number} diskTotal
 * @property {number} lag
 * @property {number} rate
 * @property {number} p99
 */

/** @typedef {{id: number, from: number, to: number, leader: number, copies: number[], keys: number, bytes: number, lag: number, writes: number}} Partition */

/** @typedef {{at: number, reads: number, writes: number, failed: number, p50: number, p99: number}} Moment */

/**
 * @typedef {object} Overview
 * @property {string} node
 * @property {string} cluster
 * @property {string} version
 * @property {number} respPort
 * @property {string} [standby]
 * @property {number} at
 * @property {"good" | "busy" | "bad"} mood
 * @property {string} sentence
 * @property {Finding[]} findings
 * @property {number} copies
 * @property {number} keys
 * @property {number} bytes
 * @property {Row[]} nodes
 * @property {Partition[]} partitions the full list; omitted if only some partitions have changed
 * @property {Record<string, Partition>} [changed] by index in the previous list
 * @property {Moment[]} history
 */

/** @typedef {{name?: string, nameBase64?: string, value?: string, valueBase64?: string, score?: number | string, expires?: string, fields?: Element[]}} Element */

/**
 * A key as the HTTP API lists it.
 * @typedef {object} Listed
 * @property {string} [key]
 * @property {string} [keyBase64]
 * @property {string} [type]
 * @property {number} [length]
 * @property {Element[]} [elements]
 * @property {string} [etag]
 * @property {string} [expires]
 * @property {string} [page]
 */

/** @typedef {{name: string, kind?: string, calls: number, failed: number, p50: number, p99: number, times: number[]}} Speed */

/** @typedef {{at: number, micros: number, words: string[], address: string, node: string}} SlowCommand */

/**
 * @typedef {object} Heat
 * @property {number} seconds the duration of a column
 * @property {{at: number, reads: number[], writes: number[]}[]} columns counts per equal-sized slot range
 * @property {{id: number, firstSlot: number, lastSlot: number, leader?: string}[]} partitions
 * @property {string[]} nodes
 * @property {string[]} silent
 */

/** @typedef {{key: string, database?: number, reads: number, writes: number}} HotKey the key in base64 */

/** @typedef {{name: string, owner?: string, enabled: boolean, passwords: number, rules: string}} User */

/**
 * @typedef {object} Users
 * @property {"Open" | "Optional" | "Required"} mode
 * @property {User[]} [users]
 * @property {{user: string, clients: number, oldHosts?: string[]}[]} logins by node and user
 * @property {string[]} silent
 * @property {string} program
 * @property {boolean} mayChange whether the user may change users
 * @property {string} you the name of that user
 */

/**
 * @typedef {object} Backup
 * @property {string} name
 * @property {number} taken Unix milliseconds, like all backup times
 * @property {number} keys
 * @property {number} bytes
 * @property {number} stored
 * @property {boolean} [incomplete]
 * @property {number} [verified]
 * @property {string} [damage]
 * @property {number} [restorableTo]
 */

/**
 * @typedef {object} Backups
 * @property {{place?: {url?: string}, schedule?: string, keepDays?: number, keepAtLeast?: number, logSeconds?: number}} [settings]
 * @property {number} [looked] when the location was last read
 * @property {Backup[]} [backups]
 * @property {{name: string, verifying?: boolean, started: number, done: number, total: number}} [running]
 * @property {number} [next]
 * @property {{reason: string, message: string}} [problem]
 * @property {string} [newest]
 * @property {boolean} mayMake whether the user may start a backup
 * @property {string} program
 * @property {string} [namespace]
 * @property {string} [object]
 */

/** @typedef {{name: string, new?: boolean, leaves?: boolean, copiesBefore: number, copiesAfter: number, bytesBefore: number, bytesAfter: number, incoming: number}} PlannedNode */

/**
 * @typedef {object} Plan
 * @property {number} nodesBefore
 * @property {number} nodesAfter
 * @property {number} copiesBefore
 * @property {number} copiesAfter
 * @property {number} partitionsBefore
 * @property {number} partitionsAfter
 * @property {string[]} [splitFor] the reasons for splitting
 * @property {number} moves
 * @property {number} bytes
 * @property {number} dropped
 * @property {string[]} [refused]
 * @property {string[]} [warnings]
 * @property {{summary: string}} [throughput]
 * @property {PlannedNode[]} nodes
 * @property {{from: number, to: number, before: number[], after: number[]}[]} partitions
 * @property {string[]} commands
 * @property {number} seconds the estimated duration
 * @property {boolean} [plusData] the estimate excludes the data transfer
 */

export {};
