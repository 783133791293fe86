package bucket

// The image has no certificate files, so the programs embed Mozilla's root certificates. They are used, for all TLS clients of the
// process, only if the system has none.
import _ "golang.org/x/crypto/x509roots/fallback"
