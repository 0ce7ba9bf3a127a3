// FileListing: prints what a restore will do or has done, as lines or as JSON. It keeps nothing,
// since the paths of a large tree can take far more memory than the tree.
#pragma once

#include <iosfwd>
#include <nlohmann/json_fwd.hpp>
#include <string>

#include "pvecm/conflict/restore.h"

namespace pvecm {

class FileListing {
  public:
    // Prints lines, with paths below `directory`.
    FileListing(std::ostream& out, std::string directory);
    // With -json, prints one object instead: the fields of `head`, and the array "files".
    FileListing(std::ostream& out, std::string directory, const Values& values,
                const nlohmann::ordered_json& head);

    // For a step that is only planned, `done.result` is empty.
    void add(const std::string& path, const std::string& action, const RestoreResult& done = {});
    void finish();

  private:
    std::ostream* out_;
    std::string directory_;
    bool json_ = false;
    bool empty_ = true;
};

}  // namespace pvecm
