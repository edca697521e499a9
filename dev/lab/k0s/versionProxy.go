package main

import (
	"bytes"
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"regexp"
	"strings"
	"time"
)

// The kubelet of k0s has the version of its k0s, and the provider plans upgrades by it. The lab has
// one kubelet for all versions. So it reaches the API through a proxy, which rewrites its report.

const versionProxyAddress = "127.0.0.1:10245"

var reportedVersion = regexp.MustCompile(`"kubeletVersion":"(v[\d.]+)[^"]*"`)

// startVersionProxy returns the kubeconfig for the kubelet. The proxy has its credentials.
func (w *worker) startVersionProxy(ctx context.Context, kubeconfigPath string) (string, error) {
	client, err := kubeClientFromFile(kubeconfigPath)
	if err != nil {
		return "", err
	}
	server, err := url.Parse(client.server)
	if err != nil {
		return "", err
	}
	transport := client.http.Transport.(*http.Transport)
	// Like a kubelet, it gives up the connection to a controller that has lost its power.
	transport.HTTP2 = &http.HTTP2Config{SendPingTimeout: 5 * time.Second}
	err = serveUntilEnd(ctx, versionProxyAddress, &httputil.ReverseProxy{
		Transport: transport, FlushInterval: -1,
		Rewrite: func(request *httputil.ProxyRequest) {
			request.SetURL(server)
			if request.Out.Body != nil && strings.HasPrefix(request.Out.URL.Path, nodesPath) {
				stateVersion(request.Out)
			}
		},
	})
	if err != nil {
		return "", err
	}
	path := filepath.Join(w.vars.RunDir, "kubelet-proxy.conf")
	return path, w.redirect(path, "http://"+versionProxyAddress)
}

func stateVersion(request *http.Request) {
	// The API server rejects a body that is cut.
	body, _ := io.ReadAll(request.Body)
	if found := reportedVersion.FindSubmatch(body); found != nil {
		stated := `"kubeletVersion":"` + kubeletVersion(string(found[1])) + `"`
		body = bytes.Replace(body, found[0], []byte(stated), 1)
	}
	request.Body, request.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
}

// serveUntilEnd answers HTTP in the background, until the context ends.
func serveUntilEnd(ctx context.Context, address string, handler http.Handler) error {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	server := &http.Server{Handler: handler}
	go func() { _ = server.Serve(listener) }()
	context.AfterFunc(ctx, func() { _ = server.Close() })
	return nil
}
