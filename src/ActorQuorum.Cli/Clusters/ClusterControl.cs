using System.IO.Pipes;
using System.Security.Cryptography;
using System.Text;
using ActorQuorum.Cli.Invocation;

namespace ActorQuorum.Cli.Clusters;

/// <summary>
/// The control channel through which <c>aq cluster kill</c> and <c>aq cluster start</c> reach a running <c>aq cluster</c>. Each request is
/// one line on a named pipe that only the same user can open. The response is an empty line on success, or an error message.
/// </summary>
internal static class ClusterControl
{
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Handles requests, one after another, until cancelled.</summary>
    /// <exception cref="IOException">The pipe cannot be created.</exception>
    public static async Task ListenAsync(string directory, Func<string, Task<string>> handle, CancellationToken cancellationToken)
    {
        while (true)
        {
            await using var pipe = new NamedPipeServerStream(
                GetPipeName(directory), PipeDirection.InOut, 1, PipeTransmissionMode.Byte,
                PipeOptions.Asynchronous | PipeOptions.CurrentUserOnly);
            try
            {
                await pipe.WaitForConnectionAsync(cancellationToken);
                if (await ReadAsync(pipe, cancellationToken) is { } request)
                    await WriteAsync(pipe, await handle(request), cancellationToken);
            }
            catch (Exception e) when (e is IOException or TimeoutException or UnauthorizedAccessException)
            {
                // The other command has exited, or belongs to another user.
            }
        }
    }

    /// <summary>Sends a request, and waits until it is done.</summary>
    /// <exception cref="CommandFailedException">No cluster is running in this directory, or it rejected the request.</exception>
    public static async Task SendAsync(string directory, string request)
    {
        await using var pipe = new NamedPipeClientStream(
            ".", GetPipeName(directory), PipeDirection.InOut, PipeOptions.Asynchronous | PipeOptions.CurrentUserOnly);
        string? error;
        try
        {
            await pipe.ConnectAsync(ConnectTimeout, CancellationToken.None);
            await WriteAsync(pipe, request, CancellationToken.None);
            error = await ReadAsync(pipe, CancellationToken.None) ?? "the cluster stopped before it responded";
        }
        catch (Exception e) when (e is IOException or TimeoutException or UnauthorizedAccessException)
        {
            throw new CommandFailedException(
                $"`aq cluster` is not running in {directory} as the current user. Start it, or specify its directory with --data-dir.",
                e);
        }

        if (error.Length > 0) throw new CommandFailedException(error);
    }

    /// <summary>Returns the name of the pipe. It contains a hash, because the path can be too long for a pipe name.</summary>
    private static string GetPipeName(string directory) =>
        "aq-" + Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(Path.GetFullPath(directory))).AsSpan(0, 8));

    private static async Task<string?> ReadAsync(PipeStream pipe, CancellationToken cancellationToken)
    {
        using var reader = new StreamReader(pipe, leaveOpen: true);
        return await reader.ReadLineAsync(cancellationToken).AsTask().WaitAsync(ResponseTimeout, cancellationToken);
    }

    private static async Task WriteAsync(PipeStream pipe, string line, CancellationToken cancellationToken) =>
        await pipe.WriteAsync(Encoding.UTF8.GetBytes(line + "\n"), cancellationToken);
}
