package httpapi

import (
	"net/http"

	"connectrpc.com/connect"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// backupsResource is the path for listing and starting backups.
const backupsResource = "/v1/backups"

// backupAdmin returns the backend's backup service if the caller may run the given Redis command.
func (h *restHandler) backupAdmin(r *http.Request, permission string) (cluster.BackupAdmin, *connect.Error) {
	if err := h.service.authorizeCommand(r.Context(), anyDatabase, permission); err != nil {
		return nil, err
	}
	admin, ok := h.service.backend.(cluster.BackupAdmin)
	if !ok {
		return nil, invalid("this node does not support backups")
	}
	return admin, nil
}

func (h *restHandler) backups(w http.ResponseWriter, r *http.Request) {
	admin, err := h.backupAdmin(r, "lastsave")
	if err != nil {
		writeError(w, err)
		return
	}
	status, berr := admin.BackupsStatus(r.Context())
	if berr != nil {
		writeError(w, adminError(berr))
		return
	}
	writeJSON(w, http.StatusOK, status)
}

// startBackup starts a backup and responds without waiting for it to finish.
func (h *restHandler) startBackup(w http.ResponseWriter, r *http.Request) {
	admin, err := h.backupAdmin(r, "bgsave")
	if err != nil {
		writeError(w, err)
		return
	}
	var request struct {
		Name string `json:"name"`
	}
	if r.ContentLength != 0 {
		err = readAdminBody(r, maxAdminBody, &request, `{"name": "before-upgrade"}, or an empty body`)
	}
	placement, ok := h.service.backend.Placement()
	if err == nil && !ok {
		err = noCluster()
	}
	if err != nil {
		writeError(w, err)
		return
	}
	progress, berr := admin.StartBackup(r.Context(), cluster.StartBackup{ClusterID: placement.Map.ClusterID, Name: request.Name})
	if berr != nil {
		writeError(w, adminError(berr))
		return
	}
	writeJSON(w, http.StatusAccepted, progress)
}
