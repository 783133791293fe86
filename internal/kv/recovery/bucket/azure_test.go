package bucket_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket/buckettest"
)

func TestAzureKeysInTheirUsualForms(t *testing.T) {
	for _, files := range []map[string]string{
		{"AZURE_STORAGE_ACCOUNT": "acme", "AZURE_STORAGE_KEY": "\ufeff" + buckettest.AzureKey + "\r\n"},
		{"azurestorageaccountname": "acme", "azurestorageaccountkey": buckettest.AzureKey},
		{"connection-string": "DefaultEndpointsProtocol=https;AccountName=acme;AccountKey=" + buckettest.AzureKey + ";"},
	} {
		c := newCloud(t)
		b := c.open(t, "azblob")
		require.Contains(t, c.authorization(t, b), "Bearer")
		for name, content := range files {
			c.write(t, name, content)
		}
		require.Contains(t, c.authorization(t, b), "SharedKey acme:", files)
	}
}

func TestAzureEndpointComesFromTheConnectionString(t *testing.T) {
	c := newCloud(t)
	b, err := bucket.Open(bucket.Options{URL: "azblob://backups", Credentials: c.credentials})
	require.NoError(t, err)
	require.ErrorContains(t, b.Delete(t.Context(), "a"), "the storage account is unknown")
	t.Setenv("AZURE_STORAGE_CONNECTION_STRING", "BlobEndpoint="+c.url+"/acme;SharedAccessSignature=sig=1")
	require.Empty(t, c.authorization(t, b))
	require.Equal(t, "/acme/backups/a?sig=1", c.last.Load().RequestURI)
}

func TestAzureSignatureStaysOutOfErrors(t *testing.T) {
	c := newCloud(t)
	c.write(t, "AZURE_STORAGE_SAS_TOKEN", "?sp=racwdl&sig=hush%2B")
	c.answer(http.StatusForbidden, "<Error><Code>AuthenticationFailed</Code><Message>It has expired.\nRequestId:1</Message></Error>")
	err := c.open(t, "azblob").Put(t.Context(), "a", strings.NewReader("x"))
	require.ErrorIs(t, err, bucket.ErrAccessDenied)
	require.EqualError(t, err, "azblob://backups at "+c.url+`: access denied: status 403 "AuthenticationFailed It has expired."`)
	require.Equal(t, "hush+", c.last.Load().URL.Query().Get("sig"))
	require.Equal(t, "shop", c.last.Load().Header.Get("X-Ms-Encryption-Scope"))

	c.store = func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }
	err = c.open(t, "azblob").Delete(t.Context(), "a")
	require.ErrorContains(t, err, "/backups/a")
	require.NotContains(t, err.Error(), "hush")
}

func TestHierarchicalNamespaceIsReported(t *testing.T) {
	c := newCloud(t)
	c.answer(http.StatusOK, "<EnumerationResults><Blobs><BlobPrefix><Name>a/</Name>"+
		"<Properties><ResourceType>directory</ResourceType></Properties></BlobPrefix></Blobs></EnumerationResults>")
	_, err := c.open(t, "azblob").ListDirs(t.Context(), "")
	require.ErrorContains(t, err, "use an account without one")
}
