using ActorQuorum.Cli.Bench;

namespace ActorQuorum.EndToEnd.Tests.Bench;

public sealed class GrpcStatusReaderTests
{
    [Fact]
    public void Reads_an_OK_status_from_Kestrel() =>
        GrpcStatusReader.Read([0x00, 11, .. "grpc-status"u8, 1, .. "0"u8], out _).ShouldBe(0);

    [Fact]
    public void Reads_an_OK_status_from_a_Go_server() =>
        GrpcStatusReader.Read([0x20, 0x40, 0x88, 0x9a, 0xca, 0xc8, 0xb2, 0x12, 0x34, 0xda, 0x8f, 1, .. "0"u8], out _).ShouldBe(0);

    [Fact]
    public void An_error_has_a_code_and_a_message()
    {
        byte[] block =
        [
            0x88, 0x0f, 0x10, 16, .. "application/grpc"u8, 0x00, 11, .. "grpc-status"u8, 2, .. "14"u8,
            0x00, 12, .. "grpc-message"u8, 11, .. "no%20leader"u8,
        ];

        GrpcStatusReader.Read(block, out var message).ShouldBe(14);
        message.ShouldBe("no leader");
    }

    [Fact]
    public void Headers_without_a_status_return_minus_one() =>
        GrpcStatusReader.Read([0x88, 0x0f, 0x10, 16, .. "application/grpc"u8], out _).ShouldBe(-1);

    [Theory]
    [InlineData(new byte[] { 0x00, 11, 1, 2 })]
    [InlineData(new byte[] { 0x00, 0xff })]
    [InlineData(new byte[] { 0x40 })]
    [InlineData(new byte[] { 0x7f, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff })]
    public void Truncated_headers_are_an_error(byte[] block) => GrpcStatusReader.Read(block, out _).ShouldBe(13);
}
