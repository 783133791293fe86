package main

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/go-logr/logr"
	"github.com/stretchr/testify/require"
	authenticationv1 "k8s.io/api/authentication/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	"k8s.io/client-go/rest"
)

// fakeAuthAPI serves token and access reviews for two users: prometheus, who may get /metrics, and joe, who may not.
func fakeAuthAPI(w http.ResponseWriter, r *http.Request) {
	var answer any
	switch r.URL.Path {
	case "/apis/authentication.k8s.io/v1/tokenreviews":
		var review authenticationv1.TokenReview
		if json.NewDecoder(r.Body).Decode(&review) != nil || review.Spec.Token == "no answer" {
			http.Error(w, "broken", http.StatusInternalServerError)
			return
		}
		review.Status.Authenticated = review.Spec.Token == "prometheus" || review.Spec.Token == "joe"
		review.Status.User.Username = review.Spec.Token
		answer = review
	case "/apis/authorization.k8s.io/v1/subjectaccessreviews":
		var review authorizationv1.SubjectAccessReview
		_ = json.NewDecoder(r.Body).Decode(&review) // on failure, access is denied
		asked := review.Spec.NonResourceAttributes
		review.Status.Allowed = review.Spec.User == "prometheus" && asked != nil &&
			*asked == authorizationv1.NonResourceAttributes{Path: "/metrics", Verb: "get"}
		answer = review
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(answer) // fails only if the client disconnected
}

func TestMetricsAuthFilter(t *testing.T) {
	api := httptest.NewServer(http.HandlerFunc(fakeAuthAPI))
	defer api.Close()
	filter, err := newAuthFilter(&rest.Config{Host: api.URL, ContentConfig: rest.ContentConfig{ContentType: "application/json"}}, api.Client())
	require.NoError(t, err)
	metrics, err := filter(logr.Discard(), http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusOK) }))
	require.NoError(t, err)
	for authorization, want := range map[string]int{
		"": http.StatusUnauthorized, "Basic cHJvbWV0aGV1czp4": http.StatusUnauthorized, "Bearer ": http.StatusUnauthorized,
		"Bearer stranger": http.StatusUnauthorized,
		"Bearer joe":      http.StatusForbidden, "Bearer prometheus": http.StatusOK, "bearer prometheus": http.StatusOK,
		"Bearer no answer": http.StatusServiceUnavailable,
	} {
		r := httptest.NewRequest(http.MethodGet, "/metrics", nil)
		r.Header.Set("Authorization", authorization)
		w := httptest.NewRecorder()
		metrics.ServeHTTP(w, r)
		require.Equal(t, want, w.Code, "%q: %s", authorization, w.Body)
	}
}
