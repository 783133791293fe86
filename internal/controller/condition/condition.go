// Package condition has the building blocks of the status conditions that all reconcilers report.
package condition

import (
	"fmt"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// MaxMessageBytes keeps the messages in a status readable. The API allows 32768 bytes.
const MaxMessageBytes = 1024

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
	return metav1.Condition{Type: conditionType, Status: v.Status, Reason: v.Reason, Message: Truncate(v.Message, MaxMessageBytes)}
}

// Truncate shortens a message to at most maxLen bytes.
func Truncate(message string, maxLen int) string {
	if len(message) <= maxLen {
		return message
	}
	return strings.ToValidUTF8(message[:maxLen-3], "") + "..."
}
