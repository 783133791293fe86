package bloomfilters

import (
	"fmt"

	"github.com/ringkv/ringkv/internal/kv/storage/bloom"
)

// Applications depend on the exact text of these errors.
const (
	errExists   = "ERR item exists"
	errNotFound = "ERR not found"
	errFull     = "ERR non scaling filter is full"
)

const (
	errCapacity    = "ERR bad capacity: use a positive integer"
	errBothScaling = "ERR a non scaling filter cannot expand: use either EXPANSION or NONSCALING"
	errNoItems     = "ERR wrong number of arguments for 'bf.insert' command"
	errInfoField   = "ERR invalid information value: use CAPACITY, SIZE, FILTERS, ITEMS or EXPANSION"

	maxMiB = bloom.MaxBytes>>20 + 1
)

var (
	errRate      = fmt.Sprintf("ERR bad error rate: use a number that is at least %g and less than 1", bloom.MinRate)
	errExpansion = fmt.Sprintf("ERR bad expansion: use an integer from 0 to %d", bloom.MaxExpansion)
	errTooLarge  = fmt.Sprintf("ERR the filter would have more than %d MiB: use a higher error rate, or divide the items among several keys",
		maxMiB)
	errCannotGrow = fmt.Sprintf("ERR filter is full, and cannot grow beyond %d MiB or %d sub-filters: add further items to another key",
		maxMiB, bloom.MaxLayers)
)
