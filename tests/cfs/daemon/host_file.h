// A host's corosync.conf in a directory of its own.
#pragma once

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>

#include <gtest/gtest.h>

#include "totem/process/read_file.h"

namespace cfs::test {

class HostFileTest : public ::testing::Test {
  protected:
    void TearDown() override { std::filesystem::remove_all(directory_); }

    [[nodiscard]] static std::string conf(int version, const std::string& more = "") {
        return "totem {\n  version: 2\n  transport: udpu\n  secauth: off\n"
               "  cluster_name: testcl\n  config_version: " +
               std::to_string(version) +
               "\n}\nnodelist {\n  node {\n    nodeid: 1\n    ring0_addr: 10.81.0.11\n  }\n}\n"
               "quorum {\n  provider: corosync_votequorum\n}\n" +
               more;
    }

    [[nodiscard]] const std::string& directory() const { return directory_; }
    [[nodiscard]] std::string path() const { return directory_ + "/corosync.conf"; }
    [[nodiscard]] std::string file() const { return text_of(path()); }
    [[nodiscard]] std::string former() const { return text_of(path() + ".cfsd-old"); }
    void on_host(const std::string& text) const { std::ofstream(path()) << text; }

  private:
    static std::string new_directory() {
        std::string name = "/tmp/host-config-XXXXXX";
        return ::mkdtemp(name.data());
    }
    static std::string text_of(const std::string& path) {
        const auto text = totem::process::read_file(path);
        return text ? *text : "none";
    }

    std::string directory_ = new_directory();
};

}  // namespace cfs::test
