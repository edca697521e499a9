package main

import (
	"fmt"
	"log"
	"net/http"
	"os"
)

// greet answers each request for / with GREETING, and counts these visits in a file.
func greet(address, file string) {
	visits, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_APPEND|os.O_SYNC, 0o644)
	if err != nil {
		log.Fatal(err)
	}
	http.HandleFunc("/{$}", func(w http.ResponseWriter, _ *http.Request) {
		count, err := addVisit(visits)
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		fmt.Fprintf(w, "%s This is visit %d.\n", os.Getenv("GREETING"), count)
	})
	log.Fatal(http.ListenAndServe(address, nil))
}

// addVisit appends one byte, so the size of the file is the count, also after a power failure.
func addVisit(visits *os.File) (int64, error) {
	if _, err := visits.WriteString("."); err != nil {
		return 0, err
	}
	file, err := visits.Stat()
	if err != nil {
		return 0, err
	}
	return file.Size(), nil
}
