package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os/exec"
	"strings"
	"sync/atomic"
	"time"
)

// In place of Cilium's agent, for real pods: a tunnel to the pods of each other node, and rules of
// nftables for the cluster IPs and the node ports of Services. Only IPv4, and no policies.

const (
	servicesPath  = "/api/v1/services"
	allSlicesPath = "/apis/discovery.k8s.io/v1/endpointslices"
	// A reload of systemd-networkd removes the routes.
	networkResync = 10 * time.Second
)

type networkNode struct {
	Metadata struct{ Name string }
	Spec     struct{ PodCIDR string }
	Status   struct {
		Addresses []struct{ Type, Address string }
	}
}

// podNetwork is the state of the API at one moment.
type podNetwork struct {
	services struct{ Items []service }
	slices   struct{ Items []endpointSlice }
	nodes    struct{ Items []networkNode }
}

// startPodNetwork follows the API until the context ends. The result returns the newest state.
func startPodNetwork(ctx context.Context, client *kubeClient) func() *podNetwork {
	var newest atomic.Pointer[podNetwork]
	newest.Store(&podNetwork{})
	changed := make(chan struct{}, 1)
	for _, path := range []string{servicesPath, allSlicesPath} {
		go signalChanges(ctx, client, path, changed)
	}
	go func() {
		for {
			select {
			case <-ctx.Done():
				return
			case <-changed:
			case <-time.After(networkResync):
			}
			n := &podNetwork{}
			err := errors.Join(client.get(ctx, servicesPath, &n.services),
				client.get(ctx, allSlicesPath, &n.slices), client.get(ctx, nodesPath, &n.nodes))
			if err == nil {
				newest.Store(n)
				err = errors.Join(feed(n.tunnel(), "sh", "-e"), feed(n.rules(), "nft", "-f", "-"))
			}
			if err != nil {
				logError("pod-network", "%v", err)
			}
		}
	}()
	return newest.Load
}

func signalChanges(ctx context.Context, client *kubeClient, path string, changed chan struct{}) {
	for again := true; again; again = pause(ctx, time.Second) {
		_ = client.watchEvents(ctx, path, nil, func(string, json.RawMessage) bool {
			select {
			case changed <- struct{}{}:
			default:
			}
			return false
		})
	}
}

func feed(input, program string, args ...string) error {
	command := exec.Command(program, args...)
	command.Stdin = strings.NewReader(input)
	if output, err := command.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", program, err, output)
	}
	return nil
}

// Each node has the first address of its pod network at its end of the tunnel, and a MAC that
// follows from that. The arguments are the address, the MAC, the network and the node's address.
const (
	ownEnd = `[ -e /sys/class/net/pods0 ] ||
  ip link add pods0 address %[2]s type vxlan id 1 dstport 8472 nolearning
ip address replace %[1]s/32 dev pods0
ip link set pods0 up
`
	otherEnd = `bridge fdb replace %[2]s dev pods0 dst %[4]s
ip neighbour replace %[1]s lladdr %[2]s dev pods0
ip route replace %[3]s via %[1]s dev pods0 onlink
`
)

// tunnel returns a shell script. As with Cilium, no packet on the LAN has the address of a pod.
func (n *podNetwork) tunnel() string {
	var own, others string
	for _, node := range n.nodes.Items {
		pods, err := netip.ParsePrefix(node.Spec.PodCIDR)
		if err != nil || !pods.Addr().Is4() {
			continue
		}
		mac := net.HardwareAddr(append([]byte{2, 0}, pods.Addr().AsSlice()...))
		for _, one := range node.Status.Addresses {
			if one.Type != "InternalIP" || strings.Contains(one.Address, ":") {
				continue
			}
			if node.Metadata.Name == hostName() {
				own = fmt.Sprintf(ownEnd, pods.Addr(), mac)
			} else {
				others += fmt.Sprintf(otherEnd, pods.Addr(), mac, pods, one.Address)
			}
		}
	}
	if own == "" {
		return ""
	}
	return own + others
}

// ruleset replaces the table in one step. With the node's address as their source, requests get
// their answers through the node that has translated them.
const ruleset = `table ip lab
flush table ip lab
table ip lab {
	chain services {
%s	}
	chain incoming { type nat hook prerouting priority -100; jump services; }
	chain own { type nat hook output priority -100; jump services; }
	chain outgoing {
		type nat hook postrouting priority 100
		ct status dnat masquerade
		iifname cni0 oifname != cni0 masquerade
	}
}
`

func (n *podNetwork) rules() string {
	var text strings.Builder
	for _, one := range n.services.Items {
		for _, port := range one.Spec.Ports {
			targets := n.targets(&one, port.Name)
			for _, match := range one.matches(port) {
				// Of three targets, the first gets a third, and the second half of the rest.
				for index, target := range targets {
					fmt.Fprintf(&text, "%s numgen random mod %d 0 dnat to %s\n",
						match, len(targets)-index, target)
				}
				fmt.Fprintf(&text, "%s reject\n", match)
			}
		}
	}
	return fmt.Sprintf(ruleset, text.String())
}

// matches selects the packets for a port of the Service.
func (s *service) matches(port servicePort) []string {
	var all []string
	add := func(address string, number int) {
		protocol := strings.ToLower(port.Protocol)
		all = append(all, fmt.Sprintf("%s %s dport %d", address, protocol, number))
	}
	const toNode = "fib daddr type local"
	if s.hasAddress() {
		add("ip daddr "+s.Spec.ClusterIP, port.Port)
	}
	if port.NodePort != 0 {
		add(toNode, port.NodePort)
	}
	// The lab's Gitea answers at the address of its node, with real and with simulated pods.
	if s.Metadata.Name == "gitea-http" {
		add(toNode, giteaPort)
	}
	return all
}

func (s *service) hasAddress() bool { return strings.Contains(s.Spec.ClusterIP, ".") }

// targets returns ADDRESS:PORT of each ready pod.
func (n *podNetwork) targets(s *service, portName string) []string {
	var all []string
	for _, slice := range n.slicesOf(s) {
		all = append(all, slice.targets(portName)...)
	}
	return all
}

func (n *podNetwork) slicesOf(s *service) []endpointSlice {
	var all []endpointSlice
	for _, slice := range n.slices.Items {
		if slice.AddressType == "IPv4" && slice.Metadata.Namespace == s.Metadata.Namespace &&
			slice.Metadata.Labels["kubernetes.io/service-name"] == s.Metadata.Name {
			all = append(all, slice)
		}
	}
	return all
}
