package main

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/go-logr/logr"
	authenticationv1 "k8s.io/api/authentication/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	authentication "k8s.io/client-go/kubernetes/typed/authentication/v1"
	authorization "k8s.io/client-go/kubernetes/typed/authorization/v1"
	"k8s.io/client-go/rest"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"
)

// reviewTimeout is for both questions about a request. Prometheus waits for 10 seconds.
const reviewTimeout = 8 * time.Second

// forReaders gives the metrics to those whom Kubernetes lets get their path. controller-runtime
// has such a filter, too. It brings the library of the API server: 20 modules, and 20 MB in the
// image of everybody.
func forReaders(config *rest.Config, client *http.Client) (metricsserver.Filter, error) {
	who, err := authentication.NewForConfigAndClient(config, client)
	if err != nil {
		return nil, fmt.Errorf("set up authentication for metrics: %w", err)
	}
	may, err := authorization.NewForConfigAndClient(config, client)
	if err != nil {
		return nil, fmt.Errorf("set up authorization for metrics: %w", err)
	}
	return func(log logr.Logger, next http.Handler) (http.Handler, error) {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			ctx, cancel := context.WithTimeout(r.Context(), reviewTimeout)
			defer cancel()
			status, err := review(ctx, who, may, r)
			switch {
			case err != nil:
				log.Error(err, "cannot authenticate a metrics request")
				http.Error(w, "cannot verify the token with Kubernetes: try again", http.StatusServiceUnavailable)
			case status != http.StatusOK:
				http.Error(w, http.StatusText(status)+": send the token of a service account that is allowed to get "+r.URL.Path, status)
			default:
				next.ServeHTTP(w, r)
			}
		}), nil
	}, nil
}

// review returns 200 for a request whose sender may have what it asks for.
func review(ctx context.Context, who authentication.TokenReviewsGetter, may authorization.SubjectAccessReviewsGetter, r *http.Request) (status int, err error) {
	kind, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if token = strings.TrimSpace(token); !strings.EqualFold(kind, "Bearer") || token == "" {
		return http.StatusUnauthorized, nil
	}
	sender, err := who.TokenReviews().Create(ctx, &authenticationv1.TokenReview{Spec: authenticationv1.TokenReviewSpec{Token: token}}, metav1.CreateOptions{})
	if err != nil {
		return 0, err
	}
	if !sender.Status.Authenticated {
		return http.StatusUnauthorized, nil
	}
	user := sender.Status.User
	extra := map[string]authorizationv1.ExtraValue{}
	for name, values := range user.Extra {
		extra[name] = authorizationv1.ExtraValue(values)
	}
	access, err := may.SubjectAccessReviews().Create(ctx, &authorizationv1.SubjectAccessReview{Spec: authorizationv1.SubjectAccessReviewSpec{
		User: user.Username, UID: user.UID, Groups: user.Groups, Extra: extra,
		NonResourceAttributes: &authorizationv1.NonResourceAttributes{Path: r.URL.Path, Verb: strings.ToLower(r.Method)},
	}}, metav1.CreateOptions{})
	if err != nil {
		return 0, err
	}
	if !access.Status.Allowed {
		return http.StatusForbidden, nil
	}
	return http.StatusOK, nil
}
