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

// reviewTimeout bounds the token review and the access review together. Prometheus times out after 10 seconds.
const reviewTimeout = 8 * time.Second

// newAuthFilter returns a filter that serves metrics only to clients that Kubernetes RBAC allows to get the path.
// controller-runtime's equivalent filter depends on the API server library, which adds 20 modules and 20 MB to the
// image.
func newAuthFilter(config *rest.Config, client *http.Client) (metricsserver.Filter, error) {
	authn, err := authentication.NewForConfigAndClient(config, client)
	if err != nil {
		return nil, fmt.Errorf("set up authentication for metrics: %w", err)
	}
	authz, err := authorization.NewForConfigAndClient(config, client)
	if err != nil {
		return nil, fmt.Errorf("set up authorization for metrics: %w", err)
	}
	return func(log logr.Logger, next http.Handler) (http.Handler, error) {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			ctx, cancel := context.WithTimeout(r.Context(), reviewTimeout)
			defer cancel()
			status, err := authorize(ctx, authn, authz, r)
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

// authorize authenticates and authorizes a request. It returns the HTTP status, which is 200 if access is allowed.
func authorize(
	ctx context.Context, authn authentication.TokenReviewsGetter, authz authorization.SubjectAccessReviewsGetter, r *http.Request,
) (status int, err error) {
	kind, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if token = strings.TrimSpace(token); !strings.EqualFold(kind, "Bearer") || token == "" {
		return http.StatusUnauthorized, nil
	}
	sender, err := authn.TokenReviews().
		Create(ctx, &authenticationv1.TokenReview{Spec: authenticationv1.TokenReviewSpec{Token: token}}, metav1.CreateOptions{})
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
	access, err := authz.SubjectAccessReviews().Create(ctx, &authorizationv1.SubjectAccessReview{Spec: authorizationv1.SubjectAccessReviewSpec{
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
