package main

import (
	"context"
	"encoding/binary"
	"net"
	"slices"
	"strings"
)

// In place of CoreDNS, for real pods: each node answers with the IPv4 addresses of Services, over
// UDP (RFC 1035). No other name exists.

const (
	dnsHeaderBytes = 12
	dnsTypeA       = 1
	// An authoritative answer of a server with recursion.
	dnsAnswerFlags = 0x8580
	dnsNoSuchName  = 3
)

// dnsRecordHead points to the name of the question. Then: type A, class IN, 5 seconds, 4 bytes.
var dnsRecordHead = []byte{0xc0, dnsHeaderBytes, 0, dnsTypeA, 0, 1, 0, 0, 0, 5, 0, 4}

func startDNS(ctx context.Context, address string, network func() *podNetwork) error {
	socket, err := net.ListenPacket("udp", net.JoinHostPort(address, "53"))
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { _ = socket.Close() })
	go func() {
		query := make([]byte, 1500)
		for {
			size, client, err := socket.ReadFrom(query)
			if err != nil {
				return
			}
			if answer := network().answer(query[:size]); answer != nil {
				_, _ = socket.WriteTo(answer, client)
			}
		}
	}()
	return nil
}

// answer returns nil for a query that is cut.
func (n *podNetwork) answer(query []byte) []byte {
	var labels []string
	at := dnsHeaderBytes
	for at < len(query) && query[at] != 0 {
		next := min(at+1+int(query[at]), len(query))
		labels = append(labels, string(query[at+1:next]))
		at = next
	}
	// The end of the name, the type and the class.
	end := at + 5
	if end > len(query) {
		return nil
	}
	addresses := n.resolve(strings.ToLower(strings.Join(labels, ".")))
	flags := uint16(dnsAnswerFlags)
	if len(addresses) == 0 {
		flags |= dnsNoSuchName
	}
	if binary.BigEndian.Uint16(query[at+1:]) != dnsTypeA {
		addresses = nil
	}
	answer := slices.Clone(query[:2])
	for _, field := range []uint16{flags, 1, uint16(len(addresses)), 0, 0} {
		answer = binary.BigEndian.AppendUint16(answer, field)
	}
	answer = append(answer, query[dnsHeaderBytes:end]...)
	for _, address := range addresses {
		answer = slices.Concat(answer, dnsRecordHead, net.ParseIP(address).To4())
	}
	return answer
}

// resolve returns the cluster IP of a Service, or the ready pods of a headless one.
func (n *podNetwork) resolve(name string) []string {
	var addresses []string
	for _, one := range n.services.Items {
		if name != one.Metadata.Name+"."+one.Metadata.Namespace+".svc.cluster.local" {
			continue
		}
		if one.hasAddress() {
			return []string{one.Spec.ClusterIP}
		}
		for _, slice := range n.slicesOf(&one) {
			addresses = append(addresses, slice.readyAddresses()...)
		}
	}
	return addresses
}
