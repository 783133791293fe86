package coordtest

// Fault is a failure injected into a call.
type Fault int

// The kinds of Fault.
const (
	FaultNone         Fault = iota
	FaultLost               // the call never arrives; the caller sees a timeout
	FaultResponseLost       // the call arrives, but the response is lost
	FaultLate               // the caller sees a timeout, and the call arrives in a later Step
	FaultSlow               // a Step passes before it arrives
)

// Faults chooses the fault for a call, given the name of the cluster.Admin method. It runs with the cluster locked and
// must not call the cluster's methods.
type Faults func(slot, call string) Fault
