// The stream between two pvecm processes: whatever is received must be sent on unchanged.
#include <sys/mman.h>
#include <unistd.h>

#include "pvecm/remote/channel.h"
#include "tests/fuzz/target.h"

namespace fuzz::remote {

namespace {

using pvecm::Channel;
using pvecm::Message;
using totem::net::FileDescriptor;

// Unlike a pipe, it takes any size without a reader.
FileDescriptor memory_file() {
    FileDescriptor file(::memfd_create("stream", MFD_CLOEXEC));
    TOTEM_CHECK(file.valid());
    return file;
}

std::vector<Message> received(Bytes stream) {
    FileDescriptor file = memory_file();
    TOTEM_CHECK(::pwrite(file.get(), stream.data(), stream.size(), 0) == std::ssize(stream));
    Channel channel(std::move(file), {});
    std::vector<Message> messages;
    while (auto message = channel.receive(std::chrono::seconds(1))) {
        messages.push_back(std::move(*message));
    }
    return messages;
}

Buffer sent(const std::vector<Message>& messages) {
    FileDescriptor file = memory_file();
    const int descriptor = file.get();
    Channel channel({}, std::move(file));
    for (const Message& message : messages) {
        TOTEM_CHECK(channel.send(message).has_value());
    }
    Buffer stream(static_cast<std::size_t>(::lseek(descriptor, 0, SEEK_CUR)));
    TOTEM_CHECK(::pread(descriptor, stream.data(), stream.size(), 0) == std::ssize(stream));
    return stream;
}

void run(Bytes input) {
    const std::vector<Message> messages = received(input);
    TOTEM_CHECK(received(sent(messages)) == messages);
}

Buffers seeds() {
    const Buffer stream = sent({{}, {{"request", "join"}, {"nodeid", "2"}, {"", "3:a"}}});
    return {stream, buffer_of("Welcome\n" + std::string(as_text(stream)))};
}

}  // namespace

}  // namespace fuzz::remote

fuzz::Target fuzz::remote_target() { return {"remote", remote::run, remote::seeds}; }
