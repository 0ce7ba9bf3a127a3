// MapSettings: puts a setting in force that a client changes in the configuration map, as with
// `corosync-cmapctl -s totem.token u32 20000`. It lasts until the next reload.
//
// No file is read and no name is looked up, so an edit that waits for its reload stays unused.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include <boost/asio/io_context.hpp>

#include "totem/config/reload.h"
#include "totem/group/cmap_store.h"
#include "totem/process/log.h"
#include "totemd/configuration.h"

namespace totem::daemon {

[[nodiscard]] group::CmapValue to_value(const config::Key& key);

class MapSettings final : private group::CmapCheck {
  public:
    // All must outlive it.
    struct Parts {
        boost::asio::io_context& io;
        group::CmapStore& map;
        const Configuration& running;
        const ConfigurationSource& source;
        process::Log& log;
    };
    // Called from the loop. Returns why nothing has changed, or an empty string.
    using Apply = std::function<std::string(Configuration next)>;

    MapSettings(const Parts& parts, Apply apply);
    ~MapSettings() override { parts_.map.set_check(nullptr); }
    MapSettings(const MapSettings&) = delete;
    MapSettings& operator=(const MapSettings&) = delete;
    MapSettings(MapSettings&&) = delete;
    MapSettings& operator=(MapSettings&&) = delete;

    // The node runs its file again.
    void on_reload();

  private:
    [[nodiscard]] bool check(std::string_view key, group::CmapValue* value) override;
    [[nodiscard]] bool change(const std::string& name, group::CmapValue* value);
    void show_in_force(const std::string& name, const group::CmapValue* value);
    void show(config::RunningConfig next);
    void apply();

    Parts parts_;
    Apply apply_;
    config::RunningConfig file_;   // as of the start or the last reload
    config::RunningConfig shown_;  // with the clients' changes
    bool pending_ = false;         // `shown_` is not applied yet
};

}  // namespace totem::daemon
