package bucket

import (
	"bytes"
	"cmp"
	"context"
	"crypto/md5"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/streaming"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blob"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/bloberror"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blockblob"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"

	"github.com/ringkv/ringkv/internal/kv/recovery/retry"
)

// azure is the service of Azure Blob Storage. Objects are block blobs.
type azure struct {
	credentials *azureCredentials
	encryption  *blob.CPKScopeInfo // may be nil
	usual, part *retry.Policy
}

var (
	azureContainerName = regexp.MustCompile(`^[a-z0-9][-a-z0-9]{1,61}[a-z0-9]$`)
	// An emulator has the name of the account in the path.
	azureEndpoint = regexp.MustCompile(`^https?://([-\w.:\[\]]+)(?:/([a-z0-9]+))?/?$`)
)

const azureUsage = "use azblob://CONTAINER/PREFIX with the endpoint https://ACCOUNT.blob.core.windows.net"

func openAzure(name, dirName string, o Options, transport *http.Transport) (Bucket, error) {
	if !azureContainerName.MatchString(name) {
		return nil, fmt.Errorf("%q has no valid container name: %s", o.URL, azureUsage)
	}
	if m := azureEndpoint.FindStringSubmatch(o.Endpoint); o.Endpoint != "" && (m == nil || m[2] != "" && strings.Contains(m[1], ".blob.")) {
		return nil, errors.New("the backup endpoint is not the address of a storage account: " + azureUsage)
	}
	client := &http.Client{Transport: withCustomCA(transport, o.Credentials, "")}
	a := &azure{credentials: &azureCredentials{http: client, dir: o.Credentials, endpoint: o.Endpoint, container: name}}
	if o.KMSKey != "" {
		a.encryption = &blob.CPKScopeInfo{EncryptionScope: &o.KMSKey}
	}
	a.usual, a.part = newPolicies(client, azureStatus)
	return newRemote(a, "azblob://"+name, dirName, o.Endpoint), nil
}

// change repeats a request for a blob as the policy says.
func (a *azure) change(ctx context.Context, p *retry.Policy, key string, call func(context.Context, *blockblob.Client) error) error {
	c, err := a.credentials.client()
	if err != nil {
		return err
	}
	_, err = retry.Do(ctx, p, func(ctx context.Context) (struct{}, error) { return struct{}{}, call(ctx, c.NewBlockBlobClient(key)) })
	return err
}

func (a *azure) put(ctx context.Context, key string, body []byte) error {
	return a.upload(ctx, key, body, nil)
}

func (a *azure) create(ctx context.Context, key string, body []byte) error {
	err := a.upload(ctx, key, body, &blob.ModifiedAccessConditions{IfNoneMatch: new(azcore.ETagAny)})
	if bloberror.HasCode(err, bloberror.BlobAlreadyExists, bloberror.ConditionNotMet) {
		return ErrExists
	}
	return err
}

func (a *azure) upload(ctx context.Context, key string, body []byte, condition *blob.ModifiedAccessConditions) error {
	sum := md5.Sum(body)
	return a.change(ctx, a.usual, key, func(ctx context.Context, c *blockblob.Client) error {
		_, err := c.Upload(ctx, streaming.NopCloser(bytes.NewReader(body)), &blockblob.UploadOptions{
			TransactionalValidation: blob.TransferValidationTypeMD5(sum[:]), CPKScopeInfo: a.encryption,
			AccessConditions: &blob.AccessConditions{ModifiedAccessConditions: condition},
		})
		return err
	})
}

// putParts stages blocks and commits them. Both can be repeated. The service discards uncommitted blocks after a week.
func (a *azure) putParts(ctx context.Context, key string, body io.Reader) error {
	var blocks []string
	upload := rand.Text()[:20] // the IDs of a blob's blocks must all have the same length
	err := forEachPart(body, func(part []byte) error {
		id, sum := base64.StdEncoding.EncodeToString(fmt.Appendf(nil, "%s%07d", upload, len(blocks))), md5.Sum(part)
		blocks = append(blocks, id)
		return a.change(ctx, a.part, key, func(ctx context.Context, c *blockblob.Client) error {
			_, err := c.StageBlock(ctx, id, streaming.NopCloser(bytes.NewReader(part)), &blockblob.StageBlockOptions{
				TransactionalValidation: blob.TransferValidationTypeMD5(sum[:]), CPKScopeInfo: a.encryption,
			})
			return err
		})
	})
	if err != nil {
		return err
	}
	return a.change(ctx, a.part, key, func(ctx context.Context, c *blockblob.Client) error {
		_, err := c.CommitBlockList(ctx, blocks, &blockblob.CommitBlockListOptions{CPKScopeInfo: a.encryption})
		return err
	})
}

func (a *azure) get(ctx context.Context, key string) (io.ReadCloser, error) {
	return retry.Open(ctx, a.usual, retry.SourceFunc(func(ctx context.Context, offset int64, etag string) (io.ReadCloser, string, error) {
		c, err := a.credentials.client()
		if err != nil {
			return nil, "", err
		}
		options := blob.DownloadStreamOptions{Range: blob.HTTPRange{Offset: offset}}
		if offset > 0 {
			options.AccessConditions = &blob.AccessConditions{
				ModifiedAccessConditions: &blob.ModifiedAccessConditions{IfMatch: new(azcore.ETag(etag))},
			}
		}
		response, err := c.NewBlobClient(key).DownloadStream(ctx, &options)
		return response.Body, string(orZero(response.ETag)), err
	}))
}

func (a *azure) list(ctx context.Context, q listQuery) (page, error) {
	c, err := a.credentials.client()
	if err != nil {
		return page{}, err
	}
	var marker *string
	if q.cursor != "" {
		marker = &q.cursor
	}
	list := listBlobs
	if q.dirs {
		list = listBlobPrefixes
	}
	return retry.Do(ctx, a.usual, func(ctx context.Context) (page, error) { return list(ctx, c, q.prefix, marker) })
}

var errNoListing = errors.New("invalid listing: check the endpoint")

func listBlobs(ctx context.Context, c *container.Client, prefix string, marker *string) (page, error) {
	options := container.ListBlobsFlatOptions{Prefix: &prefix, Marker: marker, MaxResults: new(int32(pageSize))}
	listing, err := c.NewListBlobsFlatPager(&options).NextPage(ctx)
	if err != nil || listing.Segment == nil {
		return page{}, cmp.Or(err, errNoListing)
	}
	p := page{next: orZero(listing.NextMarker)}
	for _, item := range listing.Segment.BlobItems {
		about := orZero(item.Properties)
		p.entries = append(p.entries, Object{Name: orZero(item.Name), Size: orZero(about.ContentLength), Modified: orZero(about.LastModified)})
	}
	return p, nil
}

func listBlobPrefixes(ctx context.Context, c *container.Client, prefix string, marker *string) (page, error) {
	options := container.ListBlobsHierarchyOptions{Prefix: &prefix, Marker: marker, MaxResults: new(int32(pageSize))}
	listing, err := c.NewListBlobsHierarchyPager("/", &options).NextPage(ctx)
	if err != nil || listing.Segment == nil {
		return page{}, cmp.Or(err, errNoListing)
	}
	p := page{next: orZero(listing.NextMarker)}
	for _, dir := range listing.Segment.BlobPrefixes {
		if orZero(orZero(dir.Properties).ResourceType) == "directory" { // it would outlive its files, and be listed among the blobs
			return page{}, errors.New("the storage account has a hierarchical namespace (Data Lake Storage): use an account without one")
		}
		p.entries = append(p.entries, Object{Name: orZero(dir.Name)})
	}
	return p, nil
}

func (a *azure) delete(ctx context.Context, key string) error {
	return a.change(ctx, a.usual, key, func(ctx context.Context, c *blockblob.Client) error {
		_, err := c.Delete(ctx, nil)
		return err
	})
}

// orZero reads an optional field of a response.
func orZero[T any](p *T) (value T) {
	if p != nil {
		value = *p
	}
	return value
}
