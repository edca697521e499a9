package main

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"time"
)

const (
	membersPath       = "/apis/etcd.k0sproject.io/v1beta1/etcdmembers"
	leaseLabel        = "k0s.k0sproject.io/controller-lease"
	shutdownOnLeave   = "k0s.k0sproject.io/shutdown-on-leave"
	shutdownLabel     = "k0s.k0sproject.io/shutdown"
	reconcileSuccess  = "Success"
	reconcileFailed   = "Failed"
	removalAttempts   = 5
	statusCallTimeout = 10 * time.Second
)

// memberObject is an EtcdMember (pkg/apis/etcd/v1beta1/types.go).
type memberObject struct {
	APIVersion string       `json:"apiVersion"`
	Kind       string       `json:"kind"`
	Metadata   memberMeta   `json:"metadata"`
	Spec       memberSpec   `json:"spec"`
	Status     memberStatus `json:"status"`
}

type memberMeta struct {
	Name            string            `json:"name"`
	ResourceVersion string            `json:"resourceVersion,omitempty"`
	Labels          map[string]string `json:"labels,omitempty"`
}

type memberSpec struct {
	Leave bool `json:"leave,omitempty"`
}

type memberStatus struct {
	PeerAddress     string            `json:"peerAddress"`
	MemberID        string            `json:"memberID"`
	ReconcileStatus string            `json:"reconcileStatus,omitempty"`
	Message         string            `json:"message,omitempty"`
	Conditions      []memberCondition `json:"conditions,omitempty"`
}

type memberCondition struct {
	Type               string    `json:"type"`
	Status             string    `json:"status"`
	LastTransitionTime time.Time `json:"lastTransitionTime"`
	Message            string    `json:"message,omitempty"`
}

func (s *memberStatus) joined() string {
	if len(s.Conditions) == 0 {
		return ""
	}
	return s.Conditions[0].Status
}

func (s *memberStatus) setJoined(status, message string) {
	condition := memberCondition{"Joined", status, time.Now().UTC(), message}
	if s.joined() == status {
		condition.LastTransitionTime = s.Conditions[0].LastTransitionTime
	}
	s.Conditions = []memberCondition{condition}
}

// memberReconciler keeps EtcdMember objects and etcd in step. Each controller registers its own
// object, and the leader does the rest.
type memberReconciler struct {
	vars        *k0sVars
	config      *clusterConfig
	client      *kubeClient
	etcd        *etcdClient
	leader      *elector
	controllers func() int
	// Stops this controller's components. `leave`: it leaves etcd first.
	shutdown   func(leave bool)
	resync     time.Duration
	deadMember time.Duration
}

// register makes the EtcdMember of this controller describe this start of k0s. That revokes a
// pending leave, even if the controller restarts because of that leave.
func (m *memberReconciler) register(ctx context.Context) error {
	id, err := m.etcd.ownID(ctx)
	if err == nil {
		id, err = hexadecimal(id)
	}
	if err != nil {
		return err
	}
	var own memberObject
	name := m.config.memberName()
	whole, reset := freshMember(name, "k0s-ctrl-"+hostName(), m.vars.InvocationID)
	if err = m.client.patch(ctx, membersPath+"/"+name, mergePatch, reset, &own); isNotFound(err) {
		err = m.client.create(ctx, membersPath, whole, &own)
	}
	if err != nil {
		return err
	}
	own.Status.MemberID, own.Status.PeerAddress = id, m.config.Spec.Storage.Etcd.PeerAddress
	own.Status.setJoined("True", "Member joined")
	return m.updateStatus(ctx, &own)
}

// freshMember is the EtcdMember of a controller that has just started: as a whole object, and as a
// merge patch for the object of an earlier start.
func freshMember(name, leaseName, invocation string) (whole, reset object) {
	labels := object{leaseLabel: leaseName, shutdownOnLeave: invocation}
	whole = object{
		"apiVersion": "etcd.k0sproject.io/v1beta1", "kind": "EtcdMember",
		"metadata": object{"name": name, "labels": maps.Clone(labels)}, "spec": object{},
	}
	labels[shutdownLabel] = nil
	return whole, object{"metadata": object{"labels": labels}, "spec": object{"leave": nil}}
}

// patchMember changes an object, if it is still the one that was read.
func (m *memberReconciler) patchMember(
	ctx context.Context, member *memberObject, change object,
) error {
	meta, _ := change["metadata"].(object)
	meta["resourceVersion"] = member.Metadata.ResourceVersion
	return m.client.patch(ctx, membersPath+"/"+member.Metadata.Name, mergePatch, change, member)
}

func (m *memberReconciler) report(
	ctx context.Context, member *memberObject, status, message string,
) error {
	member.Status.ReconcileStatus, member.Status.Message = status, message
	return m.updateStatus(ctx, member)
}

func (m *memberReconciler) updateStatus(ctx context.Context, member *memberObject) error {
	ctx, cancel := context.WithTimeout(ctx, statusCallTimeout)
	defer cancel()
	path := membersPath + "/" + member.Metadata.Name + "/status"
	err := m.client.update(ctx, path, member, member)
	if isStatus(err, http.StatusConflict) {
		return fmt.Errorf("the object has changed: %w", err)
	}
	return err
}
