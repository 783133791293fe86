package command

import "strconv"

// ResetTimeName is the name of the command that ResetTime returns.
const ResetTimeName = "ringkv.resettime"

// ResetTime returns the command that takes a partition's time back from a Unix time in milliseconds, to that of its batch.
func ResetTime(from int64) [][]byte {
	return [][]byte{[]byte(ResetTimeName), strconv.AppendInt(nil, from, 10)}
}
