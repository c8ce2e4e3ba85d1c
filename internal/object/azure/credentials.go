package azure

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"strings"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/azidentity"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"

	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/object/remote"
)

// Variables are those of the environment that this package reads by itself. The SDK reads more, such as a pod's.
var Variables = []string{"AZURE_STORAGE_CONNECTION_STRING", "AZURE_STORAGE_ACCOUNT", "AZURE_STORAGE_KEY", "AZURE_STORAGE_SAS_TOKEN",
	"AZURE_TENANT_ID", "AZURE_CLIENT_ID", "AZURE_CLIENT_SECRET"}

// Qualifiers are the Variables that give no access by themselves.
var Qualifiers = []string{"AZURE_STORAGE_ACCOUNT", "AZURE_TENANT_ID"}

// connect returns a client with a connection string, key or SAS, unless that is for another account. Otherwise it has an identity.
func connect(u object.URL, getenv func(string) string, client *http.Client) (*container.Client, error) {
	account, given := u.Query.Get("account"), map[string]string{}
	for pair := range strings.SplitSeq(getenv("AZURE_STORAGE_CONNECTION_STRING"), ";") {
		name, value, _ := strings.Cut(strings.TrimSpace(pair), "=")
		given[name] = value
	}
	if given["AccountName"] != account && !strings.Contains(given["BlobEndpoint"]+".", "/"+account+".") {
		clear(given)
		if cmp.Or(getenv("AZURE_STORAGE_ACCOUNT"), account) == account {
			given["AccountKey"], given["SharedAccessSignature"] = getenv("AZURE_STORAGE_KEY"), getenv("AZURE_STORAGE_SAS_TOKEN")
		}
	}
	endpoint := cmp.Or(u.Query.Get("endpoint"), given["BlobEndpoint"], "https://"+account+".blob."+cmp.Or(given["EndpointSuffix"],
		"core.windows.net"))
	address := strings.TrimRight(endpoint, "/") + "/" + url.PathEscape(u.Bucket)
	options := &container.ClientOptions{Transport: client, Retry: policy.RetryOptions{MaxRetries: -1}}
	options.PerCallPolicies = []policy.Policy{WithAPIVersion{}}
	switch key, sas := given["AccountKey"], given["SharedAccessSignature"]; {
	case key != "":
		shared, err := container.NewSharedKeyCredential(account, key)
		if err != nil {
			return nil, err
		}
		return container.NewClientWithSharedKeyCredential(address, shared, options)
	case sas != "":
		return container.NewClientWithNoCredential(address+"?"+strings.TrimPrefix(strings.TrimSpace(sas), "?"), options)
	case !strings.HasPrefix(address, "https:"):
		return nil, errors.New("an endpoint without TLS needs AZURE_STORAGE_KEY or AZURE_STORAGE_SAS_TOKEN")
	}
	source, err := identityOf(getenv)
	if err != nil {
		return nil, err
	}
	return container.NewClient(address, identity{source}, options)
}

// identityOf returns a service principal, or else what the SDK finds: a pod's identity, the machine's, or the login of "az".
func identityOf(getenv func(string) string) (azcore.TokenCredential, error) {
	switch id, secret := getenv("AZURE_CLIENT_ID"), getenv("AZURE_CLIENT_SECRET"); {
	case secret != "":
		return azidentity.NewClientSecretCredential(getenv("AZURE_TENANT_ID"), id, secret, nil)
	case id != "" && os.Getenv("AZURE_CLIENT_ID") == "": // the SDK does not see it
		return azidentity.NewManagedIdentityCredential(&azidentity.ManagedIdentityCredentialOptions{ID: azidentity.ClientID(id)})
	}
	return azidentity.NewDefaultAzureCredential(nil)
}

// identity gives the SDK's many lines about a missing token one line, with the remedy.
type identity struct{ azcore.TokenCredential }

func (i identity) GetToken(ctx context.Context, options policy.TokenRequestOptions) (azcore.AccessToken, error) {
	token, err := i.TokenCredential.GetToken(ctx, options)
	if err == nil {
		return token, nil
	}
	status := http.StatusServiceUnavailable
	if refusal, is := errors.AsType[*azidentity.AuthenticationFailedError](err); is && refusal.RawResponse != nil {
		status = refusal.RawResponse.StatusCode
	}
	return token, remote.StatusError(status, fmt.Sprintf("no token for Azure: give this machine a managed identity, or set "+
		"AZURE_STORAGE_KEY: %.500s", strings.Join(strings.Fields(strings.ReplaceAll(err.Error(), "--", "")), " ")))
}
