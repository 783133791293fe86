// Package condition has the building blocks of the status conditions that all reconcilers report.
package condition

import (
	"errors"
	"fmt"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Reasons that more than one kind of resource reports. All are explained in docs/operate/troubleshoot.md#reasons.
const (
	ReasonNodesUnreachable    = "NodesUnreachable"
	ReasonNotObserved         = "NotObserved"
	ReasonDeleting            = "Deleting"
	ReasonCredentialsUnusable = "CredentialsUnusable"
	ReasonCertificateUnusable = "CertificateUnusable"
	ReasonRestorable          = "Restorable"
	ReasonNoSuchCluster       = "NoSuchCluster"
)

// Value is a condition without its type.
type Value struct {
	Status          metav1.ConditionStatus
	Reason, Message string
}

// True returns a Value with the status True.
func True(reason, format string, args ...any) Value {
	return Value{metav1.ConditionTrue, reason, fmt.Sprintf(format, args...)}
}

// False returns a Value with the status False.
func False(reason, format string, args ...any) Value {
	return Value{metav1.ConditionFalse, reason, fmt.Sprintf(format, args...)}
}

// Unknown returns a Value with the status Unknown.
func Unknown(reason, format string, args ...any) Value {
	return Value{metav1.ConditionUnknown, reason, fmt.Sprintf(format, args...)}
}

// WithType returns v as a condition of the given type.
func (v Value) WithType(conditionType string) metav1.Condition {
	// Keep messages readable. The API allows 32768 bytes.
	return metav1.Condition{Type: conditionType, Status: v.Status, Reason: v.Reason, Message: Truncate(v.Message, 1024)}
}

// Finding describes a problem: a fault, or a part of the spec that cannot be honored. As an error, it marks a failure
// that the user can fix.
type Finding struct{ Reason, Message string }

// Findingf returns a Finding with a formatted message.
func Findingf(reason, format string, args ...any) Finding {
	return Finding{reason, fmt.Sprintf(format, args...)}
}

func (f Finding) Error() string { return f.Message }

// AsFinding returns the Finding in err's chain, or nil.
func AsFinding(err error) *Finding {
	if f, ok := errors.AsType[Finding](err); ok {
		return &f
	}
	return nil
}

// Truncate shortens a message to at most maxLen bytes.
func Truncate(message string, maxLen int) string {
	if len(message) <= maxLen {
		return message
	}
	return strings.ToValidUTF8(message[:maxLen-3], "") + "..."
}
