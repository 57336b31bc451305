package main

import (
	"context"
	"log"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/kubernetes"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/sig-storage-lib-external-provisioner/v13/controller"
)

// provisioner connects the driver to the controller library of Kubernetes' sidecar external-provisioner.
type provisioner struct{ driver csi.ControllerClient }

func (p provisioner) Provision(ctx context.Context, options controller.ProvisionOptions) (*corev1.PersistentVolume, controller.ProvisioningState, error) {
	request := &csi.CreateVolumeRequest{Name: options.PVName, Parameters: map[string]string{"caller": "sidecar"}}
	made, err := p.driver.CreateVolume(ctx, request)
	if err != nil {
		return nil, controller.ProvisioningInBackground, err
	}
	volume := &corev1.PersistentVolume{}
	volume.Name = options.PVName
	volume.Spec.AccessModes = options.PVC.Spec.AccessModes
	volume.Spec.Capacity = options.PVC.Spec.Resources.Requests
	volume.Spec.PersistentVolumeReclaimPolicy = *options.StorageClass.ReclaimPolicy
	volume.Spec.CSI = &corev1.CSIPersistentVolumeSource{Driver: name, VolumeHandle: made.Volume.VolumeId}
	return volume, controller.ProvisioningFinished, nil
}

func (p provisioner) Delete(ctx context.Context, volume *corev1.PersistentVolume) error {
	_, err := p.driver.DeleteVolume(ctx, &csi.DeleteVolumeRequest{VolumeId: volume.Spec.CSI.VolumeHandle})
	return err
}

func provision() {
	connection, err := grpc.NewClient("unix://"+socket, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		log.Fatal(err)
	}
	ctx, api := context.Background(), kubernetes.NewForConfigOrDie(ctrl.GetConfigOrDie())
	sidecar := provisioner{csi.NewControllerClient(connection)}
	controller.NewProvisionController(ctx, api, name, sidecar, controller.AddFinalizer(true)).Run(ctx)
}
