package command

// CountScripts returns the number of scripts that a call runs. Each needs a microsecond; see batch.AppendScriptTime.
func (s *Spec) CountScripts(args [][]byte) int {
	switch {
	case s.Program != nil:
		n := 0
		s.forEachCommand(args, func(s *Spec, args [][]byte) { n += s.CountScripts(args) })
		return n
	case s.Undeclared != nil && s.Group == "scripting":
		return 1
	}
	return 0
}

// MicrosAt returns the script time for a call that runs outside the log at nowMs. That is the wall time, unless nowMs comes from a
// clock that is ahead.
func MicrosAt(nowMs, wallMicros int64) int64 { return max(wallMicros, nowMs*1000+wallMicros%1000) }

// ScriptTime returns what TIME returns in the script that is starting, in Unix microseconds. A read-only script does not advance
// the time, because some replicas may skip it.
func (c *Context) ScriptTime(mayWrite bool) int64 {
	micros := c.Micros
	if micros == 0 {
		return c.Now * 1000
	}
	if mayWrite {
		c.Micros++
	}
	return micros
}
