package main

import (
	"io"
	"log"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"time"
)

// An address in the files that k0s writes for Envoy (pkg/component/worker/nllb/envoy.go). They have
// only the addresses of the API, because the lab disables konnectivity.
var socketAddress = regexp.MustCompile(`address: "([^"]+)",?\s+port_value: (\d+)`)

// balance does the work of k0s's node-local load balancer, with its configuration.
func balance(directory string) {
	for _, address := range addressesIn(filepath.Join(directory, "envoy.yaml")) {
		listener, err := net.Listen("tcp", address)
		if err != nil {
			log.Fatal(err)
		}
		go func() {
			var servers []string
			for {
				client, err := listener.Accept()
				if err != nil {
					log.Fatal(err)
				}
				// k0s writes the file when a controller joins or leaves, and removes it at a stop.
				if current := addressesIn(filepath.Join(directory, "cds.yaml")); current != nil {
					servers = current
				}
				go pass(client, servers)
			}
		}()
	}
}

func addressesIn(file string) []string {
	text, err := os.ReadFile(file)
	if err != nil {
		log.Print(err)
	}
	var addresses []string
	for _, match := range socketAddress.FindAllStringSubmatch(string(text), -1) {
		addresses = append(addresses, net.JoinHostPort(match[1], match[2]))
	}
	return addresses
}

// pass connects the client to a random server that answers.
func pass(client net.Conn, servers []string) {
	defer client.Close()
	for _, index := range rand.Perm(len(servers)) {
		server, err := net.DialTimeout("tcp", servers[index], time.Second)
		if err != nil {
			continue
		}
		defer server.Close()
		ended := make(chan struct{}, 2)
		for _, pair := range [][2]net.Conn{{client, server}, {server, client}} {
			go func() {
				_, _ = io.Copy(pair[0], pair[1])
				ended <- struct{}{}
			}()
		}
		<-ended
		return
	}
}
