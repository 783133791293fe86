package kvnode

import (
	"errors"
	"math"
	"strconv"

	"github.com/dustin/go-humanize"
	"github.com/spf13/pflag"
)

// sizeValue is a number of bytes on the command line: 2147483648, 2Gi, 512Mi or 2G.
type sizeValue[N int | int64] struct{ bytes *N }

// sizeVar adds a flag for a size.
func sizeVar[N int | int64](flags *pflag.FlagSet, bytes *N, name string, value N, usage string) {
	*bytes = value
	flags.Var(sizeValue[N]{bytes}, name, usage)
}

// Set implements pflag.Value. Each flag defines the meaning of negative values.
func (s sizeValue[N]) Set(text string) error {
	n, err := strconv.ParseInt(text, 0, 64) // the syntax of pflag's integer flags
	if err != nil {
		var size uint64
		size, err = humanize.ParseBytes(text)
		n = int64(min(size, math.MaxInt64))
	}
	if err != nil {
		return errors.New("must be a size such as 512Mi or 2Gi, or a number of bytes")
	}
	*s.bytes = N(n)
	return nil
}

// String implements pflag.Value.
func (s sizeValue[N]) String() string {
	if s.bytes == nil {
		return "0"
	}
	return strconv.FormatInt(int64(*s.bytes), 10)
}

// Type implements pflag.Value.
func (s sizeValue[N]) Type() string { return "size" }
