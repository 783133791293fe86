package vm

const (
	// These take about as long as an instruction. A step also stands for a little more memory than a copy of either.
	bytesPerStep  = 128
	valuesPerStep = 8
)

// Meter counts the steps of a script.
type Meter struct {
	Steps int64
	// CheckAt is the step from which Host.CheckLimits is called before each instruction.
	CheckAt int64
	// CountsAll enables the charges below. Without it, an instruction is one step however much it does.
	CountsAll bool
}

// Charge adds steps if CountsAll is set. The limits are checked at the next instruction.
func (m *Meter) Charge(steps int) {
	if m.CountsAll {
		m.Steps += int64(steps)
	}
}

// ChargeString charges for reading or copying v, if that is a string.
func (m *Meter) ChargeString(v Value) {
	if v.isLongString() {
		m.Charge(int(v.word&payloadMask) / bytesPerStep)
	}
}

// ChargeEquals charges for a.Equals(b).
func (m *Meter) ChargeEquals(a, b Value) {
	if a.word == b.word {
		m.ChargeString(a)
	}
}

func (v Value) isLongString() bool {
	return v.word-(stringWord+bytesPerStep) <= payloadMask-bytesPerStep
}
