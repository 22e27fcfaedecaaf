using ActorQuorum.Platform.Files;
using ActorQuorum.Platform.LocalFiles;
using ActorQuorum.Tls;

namespace ActorQuorum.Platform.Certificates;

/// <summary>
/// Saves the certificate revocation lists that a port enforces in the data directory, so that restarting with a wrong or outdated list does
/// not readmit revoked certificates.
/// </summary>
internal sealed class SavedRevocations(string path)
{
    private const int MaxFileBytes = 256 << 20;

    private LoadedTls? _saved;
    private int _isSaving;

    /// <summary>Returns null if the file is missing or corrupt.</summary>
    public RevokedCertificates? Read()
    {
        try
        {
            return new(path, MaxFileBytes);
        }
        catch (Exception cause) when (CertificateFile.IsUnreadable(cause))
        {
            return null;
        }
    }

    /// <summary>Saves the lists if they have changed. Does nothing while another call is still writing.</summary>
    public void Save(LoadedTls loaded)
    {
        if (loaded == _saved || Interlocked.Exchange(ref _isSaving, 1) == 1) return;
        try
        {
            using (var file = PrivateFiles.Open($"{path}.tmp", FileMode.Create, FileShare.None))
            {
                file.Write([.. loaded.RevocationLists.SelectMany(lists => lists.Encode())]);
                file.Flush(flushToDisk: true);
            }

            File.Move($"{path}.tmp", path, overwrite: true);
            _saved = loaded;
        }
        catch (Exception cause) when (cause.IsIOError)
        {
            // The file is not essential, and the next periodic check retries.
        }
        finally
        {
            Volatile.Write(ref _isSaving, 0);
        }
    }
}
