// The program of the lab's images. Its first argument names the image: see lab/k0s/images.go and
// lab/realK0s/images.ts.
package main

import (
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"
)

func main() {
	if len(os.Args) < 2 {
		log.Fatal("usage: pod pause|app|hello|coredns|envoy")
	}
	// The first process of a container gets only the signals that it handles.
	ended := make(chan os.Signal, 1)
	signal.Notify(ended, syscall.SIGTERM, syscall.SIGINT)
	switch image := os.Args[1]; image {
	case "pause":
	case "app":
		fmt.Println("hello from", os.Getenv("HOSTNAME"))
		go answer(":8080")
	case "hello":
		go greet(":8080", "/data/visits")
	case "coredns":
		// Only the probes of k0s's Deployment. It resolves no names.
		go answer(":8080")
		go answer(":8181")
	case "envoy":
		balance("/etc/envoy")
	default:
		log.Fatalf("there is no image %s", image)
	}
	<-ended
}

// answer replies to each HTTP request with the name of the pod.
func answer(address string) {
	name := func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, os.Getenv("HOSTNAME")) }
	log.Fatal(http.ListenAndServe(address, http.HandlerFunc(name)))
}
