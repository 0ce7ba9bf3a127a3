#include "sim/experiment/story.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

#include "sim/model/random.h"
#include "totem/config/knet.h"
#include "totem/core/text.h"

namespace sim {

namespace {

// After the last trouble, long enough to tell a node that returns from one that does not.
constexpr std::chrono::seconds kStoryTail{50};

class StoryDraws {
  public:
    explicit StoryDraws(std::uint64_t seed) : draws_(seed, Purpose::kSingleFaults, 0x7715) {}

    const Cluster& cluster(std::optional<std::uint32_t> nodes);
    std::vector<Incident> troubles();

  private:
    using Kind = Incident::Kind;

    template <typename... Numbers>
    std::uint32_t one_of(Numbers... numbers) {
        return draws_.pick(std::array{static_cast<std::uint32_t>(numbers)...});
    }
    // From half of so many milliseconds up to all of them.
    Duration up_to(std::uint32_t ms) {
        return std::chrono::milliseconds{draws_.between(ms / 2, ms)};
    }
    NodeList one_node() {
        return {draws_.below(static_cast<std::uint32_t>(cluster_.nodes.size()))};
    }
    std::optional<std::uint32_t> network();
    Incident on_link(Kind kind, const LinkQuality& quality = {});
    Incident restart();
    Incident trouble();
    void set_rhythm(Incident& trouble);

    Draws draws_;
    Cluster cluster_;
};

const Cluster& StoryDraws::cluster(std::optional<std::uint32_t> nodes) {
    const std::uint32_t size =
        nodes.value_or(one_of(2, 2, 2, 3, 3, 3, 3, 3, 3, 4, 4, 5, 5, 6, 7, 8));
    cluster_ = default_cluster(size);
    cluster_.totem.transport = totem::config::Transport::kKnet;
    cluster_.totem.netmtu = totem::config::kKnetFrameMax;
    cluster_.totem.secauth = true;
    cluster_.files_follow_quorum = true;
    if (draws_.chance(500)) {
        cluster_.networks = {0, 1};
    }
    if (draws_.chance(500)) {
        cluster_.totem.timers.token_coefficient = 125;  // as Proxmox VE 9 writes it
    }
    if (draws_.chance(700) && size % 2 == 0) {
        cluster_.quorum.device.model = "net";
        cluster_.quorum.device.votes = 1;
    }
    if (draws_.chance(150)) {
        cluster_.corosync = one_node();
    }
    cluster_.pmxcfs = draws_.chance(200);
    return cluster_;
}

// Mostly the link that is in use.
std::optional<std::uint32_t> StoryDraws::network() {
    const std::uint32_t drawn = one_of(0, 0, 0, 1, 2);
    return cluster_.networks.size() > 1 && drawn < 2 ? std::optional(drawn) : std::nullopt;
}

Incident StoryDraws::on_link(Kind kind, const LinkQuality& quality) {
    Incident link{.kind = kind,
                  .nodes = one_node(),
                  .to = cluster_.everybody(),
                  .both_ways = draws_.chance(750),
                  .network = network(),
                  .quality = quality};
    std::erase(link.to, link.nodes.front());
    if (!link.both_ways && draws_.chance(500)) {
        std::swap(link.nodes, link.to);
    }
    return link;
}

Incident StoryDraws::restart() {
    if (!cluster_.quorum.device.model.empty() && draws_.chance(400)) {
        return {.kind = Kind::kDeviceDown};
    }
    return {
        .kind = draws_.pick(std::array{Kind::kPowerOff, Kind::kStop, Kind::kKill, Kind::kKillCfsd}),
        .nodes = one_node()};
}

Incident StoryDraws::trouble() {
    switch (draws_.below(11)) {
        case 0:
            return on_link(Kind::kCut);
        case 1:
            return {.kind = Kind::kInterfaceDown, .nodes = one_node(), .network = network()};
        case 2:
            return on_link(Kind::kDegrade, {.loss_ppm = 10'000 * one_of(2, 5, 10, 20, 30, 50)});
        case 3:
            return on_link(Kind::kDegrade, {.latency = up_to(one_of(20, 100, 300, 600)),
                                            .jitter = up_to(one_of(2, 20, 100))});
        case 4:  // other traffic fills a queue
            return on_link(Kind::kDegrade, {.latency = up_to(one_of(200, 400, 800)),
                                            .loss_ppm = 10'000 * one_of(1, 3),
                                            .bandwidth = 1'000'000 * one_of(1, 10)});
        case 5:
            return {.kind = Kind::kFreeze, .nodes = one_node()};
        case 6:
            return {.kind = Kind::kNetworkDown, .network = network()};
        case 7:
            return {.kind = Kind::kSlowDisk,
                    .nodes = draws_.chance(250) ? cluster_.everybody() : one_node(),
                    .period = up_to(one_of(200, 1000, 2500, 5000))};
        case 8:
            return {.kind = draws_.chance(500) ? Kind::kHang : Kind::kHangCfsd,
                    .nodes = one_node()};
        case 9:
            return {.kind = Kind::kDiskStall,
                    .nodes = draws_.chance(400) ? cluster_.everybody() : one_node()};
        default:
            return restart();
    }
}

void StoryDraws::set_rhythm(Incident& trouble) {
    const Kind kind = trouble.kind;
    const bool gradual = kind == Kind::kDegrade || kind == Kind::kSlowDisk;
    const bool restarts =
        (kind >= Kind::kPowerOff && kind <= Kind::kKillCfsd) || kind == Kind::kDeviceDown;
    trouble.at = up_to(24'000);
    const Duration whole = std::chrono::seconds{draws_.between(120, 300)};
    if (kind == Kind::kDiskStall) {
        const Duration stall = up_to(1000 * one_of(15, 60, 120, 120));
        trouble.lasts = stall;
        trouble.every = stall + up_to(1000 * one_of(4, 60));
        trouble.until = trouble.at + std::max(whole - stall, stall);
        return;
    }
    if (draws_.chance(gradual ? 500 : 100)) {
        trouble.lasts = whole;
        return;
    }
    const Duration period =
        up_to(1000 * (restarts ? one_of(30, 60, 120) : one_of(4, 8, 16, 32, 64)));
    trouble.every = period;
    trouble.lasts =
        std::chrono::floor<std::chrono::milliseconds>(period * draws_.between(10, 70) / 100);
    trouble.until = trouble.at + whole - *trouble.lasts;
}

std::vector<Incident> StoryDraws::troubles() {
    std::vector<Incident> all(one_of(1, 1, 2, 2, 3));
    for (Incident& each : all) {
        each = trouble();
        set_rhythm(each);
    }
    return all;
}

}  // namespace

Experiment draw_story(std::uint64_t seed, std::optional<std::uint32_t> nodes) {
    StoryDraws draws(seed);
    Experiment story{.title = totem::text("Story {}", seed),
                     .cluster = draws.cluster(nodes),
                     .workload = {.messages_per_second = 0.5, .writes_per_second = 0.2},
                     .timeline = draws.troubles(),
                     .seed = seed,
                     .compare = true};
    for (const Incident& trouble : story.timeline) {
        story.length = std::max(story.length, end_of(trouble, kExperimentLengthMax) + kStoryTail);
    }
    return story;
}

Experiment shrink_story(Experiment story, const std::function<bool(const Experiment&)>& fails) {
    const auto keep_if_it_fails = [&](const auto& change) {
        Experiment smaller = story;
        change(smaller);
        const bool kept = check_experiment(smaller) && fails(smaller);
        if (kept) {
            story = std::move(smaller);
        }
        return kept;
    };
    for (auto index = std::ssize(story.timeline); index-- > 0 && story.timeline.size() > 1;) {
        keep_if_it_fails(
            [index](Experiment& each) { each.timeline.erase(each.timeline.begin() + index); });
    }
    if (!story.cluster.corosync.empty()) {
        keep_if_it_fails([](Experiment& each) { each.cluster.corosync.clear(); });
    }
    const auto shorten = [](Experiment& each) {
        each.length = std::chrono::floor<std::chrono::seconds>(each.length * 2 / 3);
    };
    while (keep_if_it_fails(shorten)) {
    }
    return story;
}

}  // namespace sim
