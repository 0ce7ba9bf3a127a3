// The program fuzz_parsers: libFuzzer on one target. tests/fuzz/run starts it.
//
//     fuzz_parsers                                lists the targets
//     fuzz_parsers --seeds TARGET DIRECTORY       writes the target's seeds there
//     fuzz_parsers --target=TARGET [ARGUMENT...]  fuzzes, or replays the files that are named
#include <cstdint>
#include <cstdlib>
#include <fstream>
#include <iostream>

#include "tests/fuzz/target.h"

namespace {

fuzz::Target chosen;

fuzz::Target target_named(std::string_view name) {
    for (const fuzz::Target& target : fuzz::all_targets()) {
        if (target.name == name) {
            return target;
        }
    }
    std::cerr << "no target is called '" << name << "'; without arguments, all are listed\n";
    std::_Exit(2);
}

bool write_seeds(const fuzz::Target& target, const std::string& directory) {
    std::size_t number = 0;
    for (const fuzz::Buffer& seed : target.seeds()) {
        const std::string path = directory + "/seed-" + std::to_string(++number);
        if (!(std::ofstream(path, std::ios::binary) << fuzz::as_text(seed) << std::flush)) {
            std::cerr << "cannot write " << path << '\n';
            return false;
        }
    }
    return true;
}

}  // namespace

// NOLINTBEGIN(readability-identifier-naming,readability-non-const-parameter): libFuzzer's interface
extern "C" int LLVMFuzzerInitialize(int* count, char*** words) {
    constexpr std::string_view kOption = "--target=";  // libFuzzer skips options with two dashes
    const std::vector<std::string> arguments(*words + 1, *words + *count);
    if (arguments.size() == 3 && arguments[0] == "--seeds") {
        std::_Exit(write_seeds(target_named(arguments[1]), arguments[2]) ? 0 : 1);
    }
    if (arguments.empty() || !arguments[0].starts_with(kOption)) {
        for (const fuzz::Target& target : fuzz::all_targets()) {
            std::cout << target.name << '\n' << std::flush;
        }
        std::_Exit(arguments.empty() ? 0 : 2);
    }
    chosen = target_named(arguments[0].substr(kOption.size()));
    return 0;
}

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    chosen.run(std::as_bytes(std::span(data, size)));
    return 0;
}
// NOLINTEND(readability-identifier-naming,readability-non-const-parameter)
