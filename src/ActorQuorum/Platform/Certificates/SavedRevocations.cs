using ActorQuorum.Platform.LocalFiles;
using ActorQuorum.Tls;

namespace ActorQuorum.Platform.Certificates;

/// <summary>Keeps the revocation lists of a port in the data directory, so that a restart with a wrong list changes nothing.</summary>
internal sealed class SavedRevocations(string path)
{
    private LoadedTls? _saved;
    private int _isSaving;

    /// <summary>Returns null if the file is missing or damaged.</summary>
    public RevokedCertificates? Read()
    {
        try
        {
            return new(path);
        }
        catch (Exception cause) when (CertificateFile.IsUnreadable(cause))
        {
            return null;
        }
    }

    /// <summary>Does nothing while another call waits for the disk.</summary>
    public void Save(LoadedTls loaded)
    {
        if (loaded == _saved || Interlocked.Exchange(ref _isSaving, 1) == 1) return;
        try
        {
            using (var file = PrivateFiles.Open($"{path}.tmp", FileMode.Create, FileShare.None))
            {
                file.Write([.. loaded.Lists.SelectMany(lists => lists.Encode())]);
                file.Flush(flushToDisk: true);
            }

            File.Move($"{path}.tmp", path, overwrite: true);
            _saved = loaded;
        }
        catch (Exception cause) when (cause is IOException or UnauthorizedAccessException)
        {
            // The node can do without the file, and the next check tries again.
        }
        finally
        {
            Volatile.Write(ref _isSaving, 0);
        }
    }
}
