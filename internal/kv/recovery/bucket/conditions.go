package bucket

import (
	"context"
	"errors"
)

// conditionTester is a Bucket whose store may ignore the condition of a write, or a wrapper of one.
type conditionTester interface {
	IgnoresConditions(ctx context.Context, name string) (bool, error)
}

// IgnoresConditions reports whether two simultaneous calls of Create can both succeed, because an object store ignores the condition of
// a write. To find out, it leaves an empty object with the given name.
func IgnoresConditions(ctx context.Context, b Bucket, name string) (bool, error) {
	tester, ok := b.(conditionTester)
	if !ok {
		return false, nil
	}
	return tester.IgnoresConditions(ctx, name)
}

// IgnoresConditions implements conditionTester.
func (r *remote) IgnoresConditions(ctx context.Context, name string) (bool, error) {
	if err := r.Create(ctx, name, nil); err != nil {
		return false, err
	}
	err := r.wrapError(name, r.service.create(ctx, r.prefix+name, nil))
	if errors.Is(err, ErrExists) || errors.Is(err, ErrAccessDenied) { // an immutable bucket refuses the second write in any case
		return false, nil
	}
	return err == nil, err
}
