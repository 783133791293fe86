package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

// These objects tell a cluster from the copies of its volumes; see package origin. None is ever replaced.
//
//	CLUSTERID/owner/claim-N.json   an Owner; the one with the highest number applies
//	CLUSTERID/owner/question-ID    empty: a copy that is about to take over asks whether the cluster is running
//	CLUSTERID/owner/answer-ID      empty: it is
//
// Release 0.5.0 has only CLUSTERID/owner.json, which it rewrites every 30 seconds. That applies while there is no numbered claim.
const claimPrefix, questionPrefix, answerPrefix = "claim-", "question-", "answer-"

func ownerDir(clusterID string) string { return clusterID + "/owner/" }

func legacyOwnerName(clusterID string) string { return clusterID + "/owner.json" }

func ownerName(clusterID string, number uint64) string {
	return fmt.Sprintf("%s%s%d.json", ownerDir(clusterID), claimPrefix, number)
}

// Owner names the copy of a cluster that may write under its ID. Its JSON tags are part of the stored format.
type Owner struct {
	// Number is part of the object's name. It is 0 for owner.json.
	Number uint64 `json:"-"`
	Claim  string `json:"claim"`
	// Replaces lists the claims from which that copy has taken over.
	Replaces []string `json:"replaces,omitempty"`
	// Renewed is set only by release 0.5.0, and makes each version of owner.json differ from the last.
	Renewed cluster.Millis `json:"renewed,omitempty"`
}

// Ownership is what a location says about the owner of a cluster's ID.
type Ownership struct {
	// Owner has no Claim if the record is missing or corrupt.
	Owner
	// Unanswered has the IDs of the questions that wait for AnswerQuestion.
	Unanswered []string

	object bucket.Object // of a numbered claim
}

// LoadOwnership reads the newest claim of a cluster, and the questions to it. last is the zero value or an earlier result, which saves a
// request if the claim is still the same.
func LoadOwnership(ctx context.Context, b bucket.Bucket, clusterID string, last Ownership) (Ownership, error) {
	var o Ownership
	var newest uint64
	var questions []string
	isAnswered := map[string]bool{}
	err := b.List(ctx, ownerDir(clusterID), func(object bucket.Object) error {
		kind, id, _ := strings.Cut(path.Base(object.Name), "-")
		switch kind + "-" {
		case questionPrefix:
			questions = append(questions, id)
		case answerPrefix:
			isAnswered[id] = true
		case claimPrefix:
			if number, err := strconv.ParseUint(strings.TrimSuffix(id, ".json"), 10, 63); err == nil && number > newest {
				newest, o.object = number, object
			}
		}
		return nil
	})
	o.Unanswered = slices.DeleteFunc(questions, func(id string) bool { return isAnswered[id] })
	switch {
	case err != nil:
	case newest == 0:
		o.Owner, err = loadLegacyOwner(ctx, b, clusterID)
	case o.object.Name == last.object.Name && o.object.Modified.Equal(last.object.Modified):
		o.Owner = last.Owner
	default:
		o.Owner, err = readRecord[Owner](ctx, b, o.object.Name)
		o.Number = newest
	}
	return o, err
}

func loadLegacyOwner(ctx context.Context, b bucket.Bucket, clusterID string) (Owner, error) {
	o, err := readRecord[Owner](ctx, b, legacyOwnerName(clusterID))
	if errors.Is(err, bucket.ErrNotFound) {
		return Owner{}, nil
	}
	return o, err
}

// CreateOwner stores a claim. It returns bucket.ErrExists if another has the same number. Earlier claims stay: there is one for each
// takeover, and their numbers must not be used again.
func CreateOwner(ctx context.Context, b bucket.Bucket, clusterID string, o Owner) error {
	content, err := json.Marshal(o)
	if err != nil {
		return err
	}
	return b.Create(ctx, ownerName(clusterID, o.Number), content)
}

// RetireLegacyOwner keeps other copies that still run release 0.5.0 from acting for a cluster whose claim is o. After a takeover, it puts
// o in owner.json, where they learn that they are replaced. Otherwise it deletes that object, because a copy of that release takes over
// if the object stays the same. Without it, such a copy holds back while the log grows.
func RetireLegacyOwner(ctx context.Context, b bucket.Bucket, clusterID string, o Owner) error {
	legacy, err := loadLegacyOwner(ctx, b, clusterID)
	switch {
	case err != nil, legacy.Claim == "":
		return err
	case len(o.Replaces) == 0:
		return b.Delete(ctx, legacyOwnerName(clusterID))
	case legacy.Claim != o.Claim:
		return PutJSON(ctx, b, legacyOwnerName(clusterID), o)
	}
	return nil
}

// AskQuestion asks a cluster whether it is running.
func AskQuestion(ctx context.Context, b bucket.Bucket, clusterID, id string) error {
	return b.Create(ctx, ownerDir(clusterID)+questionPrefix+id, nil)
}

// AnswerQuestion says that a cluster is running.
func AnswerQuestion(ctx context.Context, b bucket.Bucket, clusterID, id string) error {
	return b.Create(ctx, ownerDir(clusterID)+answerPrefix+id, nil)
}

// WithdrawQuestion deletes a question and its answer.
func WithdrawQuestion(ctx context.Context, b bucket.Bucket, clusterID, id string) error {
	if err := b.Delete(ctx, ownerDir(clusterID)+questionPrefix+id); err != nil {
		return err
	}
	return b.Delete(ctx, ownerDir(clusterID)+answerPrefix+id)
}

// IsAnswered reports whether a cluster has answered a question.
func IsAnswered(ctx context.Context, b bucket.Bucket, clusterID, id string) (bool, error) {
	_, err := ReadObject(ctx, b, ownerDir(clusterID)+answerPrefix+id)
	if errors.Is(err, bucket.ErrNotFound) {
		return false, nil
	}
	return err == nil, err
}

// HasCluster reports whether a location has anything of a cluster.
func HasCluster(ctx context.Context, b bucket.Bucket, clusterID string) (bool, error) {
	dirs, err := b.ListDirs(ctx, clusterID+"/")
	if err != nil || len(dirs) > 0 {
		return len(dirs) > 0, err
	}
	legacy, err := loadLegacyOwner(ctx, b, clusterID)
	return legacy.Claim != "", err
}

// SignOfLife returns a text that changes when a cluster archives its log, or renews owner.json. Releases up to 0.5.0 answer no questions.
func SignOfLife(ctx context.Context, b bucket.Bucket, clusterID string) (string, error) {
	legacy, err := loadLegacyOwner(ctx, b, clusterID)
	if err != nil {
		return "", err
	}
	sign := fmt.Sprint(legacy.Renewed)
	hours, err := b.ListDirs(ctx, LogDir(clusterID))
	if err != nil || len(hours) == 0 {
		return sign, err
	}
	objects, err := ListHour(ctx, b, clusterID, hours[len(hours)-1])
	return sign + slices.Max(slices.AppendSeq([]string{""}, maps.Keys(objects))), err
}
