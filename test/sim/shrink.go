package sim

import "time"

// Shrink searches for a shorter fault schedule that still fails and returns c with that schedule. It runs for about
// budget at most.
func Shrink(c Config, budget time.Duration, run func(Config) Result) Config {
	if c.Faults == nil {
		c.Faults = generateSchedule(c)
	}
	c.Log = nil
	deadline := time.Now().Add(budget)
	for size := (len(c.Faults) + 1) / 2; size > 0 && time.Now().Before(deadline); {
		shorter := false
		for at := 0; at < len(c.Faults) && time.Now().Before(deadline); {
			try := c
			try.Faults = append(append([]Fault{}, c.Faults[:at]...), c.Faults[min(len(c.Faults), at+size):]...)
			if run(try).Failure != nil {
				c, shorter = try, true
			} else {
				at += size
			}
		}
		if !shorter || size > 1 {
			size /= 2
		}
	}
	return c
}
