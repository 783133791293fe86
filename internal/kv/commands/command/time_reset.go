package command

import "strconv"

// ResetTimeName is the name of the command that ResetTime returns.
const ResetTimeName = "ringkv.resettime"

// ResetTime returns the command that sets a partition's time back from a Unix time in milliseconds to its batch's time.
func ResetTime(from int64) [][]byte {
	return [][]byte{[]byte(ResetTimeName), strconv.AppendInt(nil, from, 10)}
}
