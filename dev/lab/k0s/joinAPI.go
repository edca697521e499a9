package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"os"
	"strconv"
	"strings"
	"time"
)

// startJoinAPI hands the cluster's secrets to controllers with a valid token. In k0s a process of
// its own does that.
func (c *controller) startJoinAPI() error {
	const transferTimeout, stopTimeout = 15 * time.Second, 3 * time.Second
	api, files := c.config.Spec.API, pki{c.vars.CertRootDir}
	identity, err := tls.LoadX509KeyPair(files.path("k0s-api.crt"), files.path("k0s-api.key"))
	if err != nil {
		return err
	}
	var host string
	if api.OnlyBindToAddress {
		host = api.Address
	}
	listener, err := net.Listen("tcp", net.JoinHostPort(host, strconv.Itoa(api.K0sAPIPort)))
	if err != nil {
		return err
	}
	routes := http.NewServeMux()
	routes.HandleFunc("GET "+joinCAPath, c.answerJoin)
	routes.HandleFunc("POST "+joinEtcdPath, c.answerJoin)
	server := &http.Server{
		Handler: routes, ReadTimeout: transferTimeout, WriteTimeout: transferTimeout,
		TLSConfig: &tls.Config{
			Certificates: []tls.Certificate{identity}, MinVersion: tls.VersionTLS12,
		},
	}
	go func() { _ = server.ServeTLS(listener, "", "") }()
	c.onStop(func() {
		ctx, cancel := context.WithTimeout(context.Background(), stopTimeout)
		defer cancel()
		_ = server.Shutdown(ctx)
	})
	return nil
}

// joinFacts is what a controller knows about one request to its join API.
type joinFacts struct {
	isAdmitted bool
	// Nil unless an admitted caller asks for a place in etcd.
	newcomer  *etcdRequest
	bodyError error
}

type joinReply struct {
	code int
	body string
}

func joinFailure(text string) *joinReply {
	return &joinReply{http.StatusInternalServerError, text}
}

func (c *controller) answerJoin(writer http.ResponseWriter, request *http.Request) {
	facts := c.observeJoin(request)
	reply := joinRefusal(facts)
	if reply == nil {
		reply = c.grantJoin(request.Context(), facts.newcomer)
	}
	kind := "application/json"
	if reply.code != http.StatusOK {
		kind = "text/plain"
		logError("join", "%s", reply.body)
	}
	writer.Header().Set("Content-Type", kind)
	writer.WriteHeader(reply.code)
	_, _ = io.WriteString(writer, reply.body)
}

func (c *controller) observeJoin(request *http.Request) (facts joinFacts) {
	token, isBearer := strings.CutPrefix(request.Header.Get("Authorization"), "Bearer ")
	if id, key, hasKey := strings.Cut(token, "."); isBearer && hasKey {
		var issued secret
		err := c.client.get(request.Context(), secretsPath+"/bootstrap-token-"+id, &issued)
		facts.isAdmitted = err == nil && admitsController(issued, key, time.Now())
	}
	if facts.isAdmitted && request.Method == http.MethodPost {
		facts.newcomer = &etcdRequest{}
		facts.bodyError = json.NewDecoder(request.Body).Decode(facts.newcomer)
	}
	return facts
}

// admitsController is pure. A token without an end lasts, and one with an unreadable end is over.
func admitsController(issued secret, key string, now time.Time) bool {
	expiration := string(issued.Data["expiration"])
	end, err := time.Parse(time.RFC3339, expiration)
	lasts := expiration == "" || (err == nil && now.Before(end))
	return lasts && tokenRole(issued) == roleController &&
		key == string(issued.Data["token-secret"])
}

// joinRefusal is pure. It returns nil for a request that is to be granted.
func joinRefusal(facts joinFacts) *joinReply {
	switch {
	case !facts.isAdmitted:
		return &joinReply{http.StatusUnauthorized, "go away"}
	case facts.newcomer == nil:
		return nil
	case facts.bodyError != nil:
		return joinFailure(facts.bodyError.Error())
	case facts.newcomer.Node == "":
		return joinFailure("node cannot be empty")
	case facts.newcomer.PeerAddress == "":
		return joinFailure("peerAddress cannot be empty")
	}
	return nil
}

// grantJoin replies with the keys of Kubernetes, or makes a newcomer a learner and replies with the
// keys of etcd. etcd allows one learner at a time, and refuses a second one.
func (c *controller) grantJoin(ctx context.Context, newcomer *etcdRequest) *joinReply {
	var answer any
	var firstError error
	read := func(name string) []byte {
		content, err := os.ReadFile(pki{c.vars.CertRootDir}.path(name))
		firstError = cmp.Or(firstError, err)
		return content
	}
	if newcomer == nil {
		answer = caResponse{
			Cert: read("ca.crt"), Key: read("ca.key"), SAPub: read("sa.pub"), SAKey: read("sa.key"),
		}
	} else {
		logInfo("join", "adding new learner member: %s", newcomer.PeerAddress)
		var peers []string
		peers, firstError = c.etcd.addLearner(ctx, newcomer.Node, newcomer.PeerAddress)
		keys := caResponse{Cert: read("etcd/ca.crt"), Key: read("etcd/ca.key")}
		answer = etcdResponse{CA: keys, InitialCluster: peers}
	}
	text, err := json.Marshal(answer)
	if err = cmp.Or(firstError, err); err != nil {
		return joinFailure(err.Error())
	}
	return &joinReply{http.StatusOK, string(text) + "\n"}
}
